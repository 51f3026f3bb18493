/** The rows of `/v1/kv`. The node's event loop checks their permissions, and writes their audit records. */
import * as v from 'valibot';

import { fields, list } from './json.ts';
import { duration, flag, integer, key, longInteger, text, timeoutMs } from './params.ts';
import { route } from './route.ts';

const READ = {
  timeoutMs,
  level: v.optional(text("`linearizable` (the default), `bounded`, or `local` for this node's own state")),
  maxStalenessMs: v.optional(duration('maximum staleness; required with `level=bounded`', 1)),
  minRevision: v.optional(integer('waits until the node has applied this revision', 0)),
  atRevision: v.optional(integer('reads the keys as they were at this revision', 1)),
};

const CONDITIONS = {
  ifPresent: flag('only if the key exists'),
  ifRevision: v.optional(
    integer('only if the key was last modified at this revision; 0: if it is absent', 0),
  ),
  ifVersion: v.optional(integer('only if the key has this version; 0: if it is absent', 0)),
};

/** Bytes are a string if they are valid UTF-8. */
const bytes = v.union([v.string(), fields({ b64: v.string() })]);

const record = fields({
  key: bytes,
  value: bytes,
  createRevision: v.number(),
  modRevision: v.number(),
  version: v.number(),
  lease: v.string(),
  remainingMs: v.optional(v.number()),
});

export const KEY_ROUTES = {
  get: route({
    method: 'GET',
    path: '/v1/kv/KEY',
    permission: 'read',
    to: 'any',
    about: 'the value as bytes, with its revisions in headers',
    params: READ,
    response: 'application/octet-stream',
    isRaw: true,
  }),
  scan: route({
    method: 'GET',
    path: '/v1/kv/',
    permission: 'read',
    to: 'any',
    about: 'one page of records as JSON, sorted by key',
    params: {
      ...READ,
      prefix: v.optional(key('only keys with this prefix')),
      after: v.optional(key('starts the page after this key')),
      limit: v.optional(integer('maximum number of records per page', 1)),
      reverse: flag('descending order'),
      keysOnly: flag('omits the values'),
      countOnly: flag('returns only the number of keys'),
      minModRevision: v.optional(integer('only keys last modified at this revision or later', 1)),
      maxModRevision: v.optional(integer('only keys last modified at this revision or earlier', 1)),
      minCreateRevision: v.optional(integer('only keys that were created at this revision or later', 1)),
      maxCreateRevision: v.optional(integer('only keys that were created at this revision or earlier', 1)),
    },
    response: fields({
      revision: v.number(),
      count: v.number(),
      more: v.boolean(),
      resume: v.optional(bytes),
      records: list(record),
    }),
    isRaw: true,
  }),
  put: route({
    method: 'PUT',
    path: '/v1/kv/KEY',
    permission: 'write',
    to: 'any',
    about: 'stores the body as the value',
    params: {
      timeoutMs,
      ifAbsent: flag('only if the key does not exist'),
      ...CONDITIONS,
      lease: v.optional(longInteger('ID of the lease to attach the key to')),
      keepLease: flag('preserves the current lease'),
      ttlMs: v.optional(duration('for `PUT`: TTL of the key', 1)),
      keepTtl: flag('preserves the current TTL'),
    },
    response: fields({ revision: v.number() }),
    body: 'application/octet-stream',
    isRaw: true,
  }),
  increment: route({
    method: 'POST',
    path: '/v1/kv/KEY',
    permission: 'write',
    to: 'any',
    about: 'adds ?increment=N to a counter, atomically',
    params: {
      timeoutMs,
      increment: longInteger('the amount, which may be negative'),
      ttlMs: v.optional(duration('for `POST`: TTL of the counter, if this request creates it', 1)),
    },
    response: fields({ value: v.string(), revision: v.number(), remainingMs: v.optional(v.number()) }),
    isRaw: true,
  }),
  delete: route({
    method: 'DELETE',
    path: '/v1/kv/KEY',
    permission: 'write',
    to: 'any',
    about: 'deletes the key',
    params: { timeoutMs, ...CONDITIONS },
    response: fields({ deleted: v.number(), revision: v.number() }),
    isRaw: true,
  }),
};
