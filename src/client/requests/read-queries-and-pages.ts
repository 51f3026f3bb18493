/** Builds queries for reads at an earlier revision, and unpacks the responses to reads. */
import type {
  Bytes,
  GetQuery,
  KvRecord,
  Query,
  RevisionFilter,
  ScanQuery,
} from '../../wire/messages/client-protocol.ts';
import type { ResponseMessage } from '../engine/state/request.ts';
import { unexpectedResponse, unwrapReadResponse } from './responses.ts';

/**
 * Wraps a read so that it runs at `revision`, with an optional filter. A null revision reads the current
 * state.
 */
export function queryAtRevision(
  revision: number | null,
  read: GetQuery | ScanQuery,
  filter?: RevisionFilter,
): Query {
  if (revision === null && filter === undefined) return read;
  return { type: 'historical', revision: revision ?? CURRENT_REVISION, read, filter };
}

const CURRENT_REVISION = 0;

/**
 * Extracts the records from the response to a get, in the order of the requested keys; null for a missing
 * key.
 */
export function recordsFromResponse(response: ResponseMessage): readonly (KvRecord | null)[] {
  if (response.type === 'readResponse' && response.result.type === 'get') return response.result.records;
  const { result } = unwrapReadResponse('historical', response).result;
  if (result.type !== 'get') throw unexpectedResponse('get');
  return result.records;
}

/** A page of a scan. */
export interface RecordPage {
  readonly records: readonly KvRecord[];
  /** Number of keys found. It equals `records.length`, except in a query that only counts. */
  readonly count: number;
  /** The key at which this page ends, so the next page continues past it; null on the last page. */
  readonly resume: Bytes | null;
  /** The revision at which the page was read. */
  readonly revision: number;
}

/**
 * Extracts the page from the response to a scan. `revision` is the requested revision; null for the current
 * state.
 */
export function pageFromResponse(response: ResponseMessage, revision: number | null): RecordPage {
  if (response.type === 'readResponse' && response.result.type === 'scan') {
    const { records, count, more } = response.result;
    const resume = more ? (records.at(-1)?.key ?? null) : null;
    return { records, count, resume, revision: response.revision };
  }
  const { result: historical, revision: present } = unwrapReadResponse('historical', response);
  const { result, resume } = historical;
  if (result.type !== 'scan') throw unexpectedResponse('scan');
  return { records: result.records, count: result.count, resume, revision: revision ?? present };
}
