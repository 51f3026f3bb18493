/** A node's recent events and connected clients. */
import * as v from 'valibot';

import type { ErrorCode } from '../wire/errors.ts';
import { fields, list, oneOf } from './json.ts';

/** The errors that count toward the error rate: the cluster, not the request, is their cause. */
export const SERVICE_ERROR_CODES: readonly ErrorCode[] = [
  'NO_QUORUM',
  'TIMEOUT',
  'UNAVAILABLE',
  'TOO_STALE',
  'OVERLOADED',
  'NO_SPACE',
  'INTERNAL',
];

const eventSchema = fields({
  /** The time of the event, in milliseconds since the node was started. */
  atMs: v.number(),
  level: oneOf('error', 'warn', 'info'),
  /** The message of the log line. */
  message: v.string(),
  /** The other fields of the line, such as `event`, `leader`, `term` and `peer`. */
  about: v.record(v.string(), v.nullable(v.union([v.string(), v.number()]))),
});

const loadSchema = fields({
  /** The end of the sampled interval, in milliseconds since the node was started. */
  atMs: v.number(),
  forMs: v.number(),
  /**
   * The number of reads in each latency bucket of `bucketsMs`, followed by one bucket for slower reads. Empty
   * buckets at the end are omitted.
   */
  reads: list(v.number()),
  writes: list(v.number()),
  /** The number of requests that failed with one of `SERVICE_ERROR_CODES`. */
  errors: v.number(),
});

/** Times are relative to the start of the node, because the wall clock may be wrong. */
export const eventsSchema = fields({
  /**
   * The milliseconds since the node was started. A client passes this value as `sinceMs` in its next request,
   * so that it neither misses nor repeats an event.
   */
  uptimeMs: v.number(),
  events: list(eventSchema),
  load: list(loadSchema),
  /** The upper bounds of the latency buckets in `load`, in milliseconds. */
  bucketsMs: list(v.number()),
});

/** The connections that have the same principal, address and name. */
const usageSchema = fields({
  principal: v.string(),
  address: v.string(),
  /** The `clientName` of the SDK; empty for clients of HTTP and of etcd's API. */
  name: v.string(),
  connections: v.number(),
  watches: v.number(),
  openRequests: v.number(),
  /** The requests that these connections have sent since they were opened. */
  reads: v.number(),
  writes: v.number(),
});

export const clientsSchema = fields({
  /** The clients with the most requests first. */
  clients: list(usageSchema),
  /** The number of further clients. */
  omitted: v.number(),
});

export type NodeEvent = v.InferOutput<typeof eventSchema>;
export type LoadSample = v.InferOutput<typeof loadSchema>;
export type EventsResponse = v.InferOutput<typeof eventsSchema>;
export type ClientUsage = v.InferOutput<typeof usageSchema>;
export type ClientsResponse = v.InferOutput<typeof clientsSchema>;
