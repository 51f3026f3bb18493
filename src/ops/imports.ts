/**
 * The operations that fill a cluster without writes with the data of another store (docs/guide/etcd.md).
 *
 *   importBegin ─► importBatch … ─► importFinish     the cluster serves the data, at the revision after the source's
 *                                └► importAbort      the cluster is empty again
 *
 * In between, the cluster rejects reads, watches, and writes of keys and leases. The importer draws a random
 * `id`. It needs no session: it may send each operation again until it has a response, and a late copy
 * changes nothing.
 *
 * Unlike a converted snapshot, these operations survive a failover and can follow a running source.
 */
import { defineOp } from './spec.ts';

/**
 * The highest revision or version of an import. Both grow with later writes, and must stay below 2^53. A
 * restore must also be able to raise the revision (kv/state/new-cluster.ts).
 */
export const MAX_IMPORTED_NUMBER = 4e15;

/**
 * Begins an import. If another one is running, its data is discarded, and its further operations are
 * rejected.
 */
export const importBegin = defineOp({
  tag: 19,
  since: 3,
  priority: 'normal',
  permission: 'admin',
  deletesUnnamedKeys: true,
  request: { id: 'int64' },
  response: {},
});

/**
 * Applies the four lists in their order, and creates no revision. `number` counts the batches of the import
 * from 1. A record replaces the one with its key, and its lease must exist. A lease of `endedLeases` stays
 * while it has keys.
 */
export const importBatch = defineOp({
  tag: 20,
  since: 3,
  priority: 'sheddable',
  permission: 'admin',
  request: {
    id: 'int64',
    number: 'count',
    leases: 'leases',
    records: 'records',
    deletedKeys: 'keys',
    endedLeases: 'ids',
  },
  response: {},
});

/**
 * Finishes the import, if the cluster has `leaseCount` leases and records with the hash `digest`, in
 * hexadecimal. The store takes the revision after `revision`, and its history begins there. Every lease gets
 * its full TTL. `ifAccessRevision` and `accessChanges` are the fields of an `accessChange`, which takes
 * effect together with the rest.
 */
export const importFinish = defineOp({
  tag: 21,
  since: 3,
  priority: 'normal',
  permission: 'admin',
  request: {
    id: 'int64',
    revision: 'revision',
    leaseCount: 'count',
    digest: 'value',
    ifAccessRevision: 'count',
    accessChanges: 'value',
  },
  response: {},
});

/** Discards the data of the running import, if there is one. */
export const importAbort = defineOp({
  tag: 22,
  since: 3,
  priority: 'normal',
  permission: 'admin',
  deletesUnnamedKeys: true,
  request: {},
  response: { wasRunning: 'bool' },
});
