/** Draws the writes of `OrderRun`: many kinds of write, on a few keys, and writes that the nodes reject. */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { Operation, PutOperation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { bytes } from '../../workload/requests/keys.ts';

/** The nodes of the run reject longer values. */
export const MAX_VALUE_BYTES = 1_000;
/** The clients may write the keys that begin with this prefix, and no others. */
export const ALLOWED_PREFIX = 'ok/';

const KEYS = ['a', 'b', 'c'];
const KINDS = [
  'put',
  'put',
  'put',
  'increment',
  'delete',
  'range delete',
  'txn that writes two keys',
  'txn that reads a key',
  'sequential put',
  'lease',
  'denied',
  'too large',
] as const;
const NO_CONDITIONS = { conditions: [], returnPrevious: false };
/** Longer than any run, so that no lease expires. */
const LEASE_TTL_MS = 3_600_000;

export interface DrawnWrite {
  readonly operation: Operation;
  /** The keys and leases that the operation names. */
  readonly names: readonly string[];
}

export function putOf(key: string, value: string): PutOperation {
  return { type: 'put', key: bytes(key), value: bytes(value), ...NO_CONDITIONS };
}

/**
 * Returns the next few writes of a client. Each operation contains `mark`, which must be unique and positive.
 */
export function drawWrites(draws: RandomStream, client: string, mark: number): readonly DrawnWrite[] {
  const prefix = `${ALLOWED_PREFIX}${client}/`;
  const keys = KEYS.map((name) => prefix + name);
  const key = draws.pick(keys);
  const other = draws.pick(keys.filter((each) => each !== key));
  const queue = `${prefix}queue/`;
  const put = putOf(key, `${mark}`);
  const txn = { type: 'txn', when: [], otherwise: [] } as const;
  switch (draws.pick(KINDS)) {
    case 'put':
      return drawn(put, key);
    case 'increment':
      return drawn({ type: 'increment', key: bytes(key), by: BigInt(mark) }, key);
    case 'delete': {
      const conditions = [{ type: 'version', version: mark }] as const;
      const target = { start: bytes(key), end: null };
      return drawn({ type: 'delete', target, conditions, returnPrevious: false }, key);
    }
    case 'range delete': {
      const target = { start: bytes(prefix), end: bytes(`${prefix}b${mark}`) };
      return drawn({ type: 'delete', target, ...NO_CONDITIONS }, `${prefix}a`, `${prefix}b`);
    }
    case 'txn that writes two keys':
      return drawn({ ...txn, do: [put, putOf(other, `${mark}`)] }, key, other);
    case 'txn that reads a key':
      return drawn({ ...txn, do: [put, { type: 'get', keys: [bytes(other)] }] }, key, other);
    case 'sequential put':
      return drawn({ ...putOf(queue, `${mark}`), sequential: true }, queue);
    case 'lease': {
      const id = BigInt(mark);
      const lease = `lease ${id}`;
      return [
        ...drawn({ type: 'leaseGrant', id, ttlMs: LEASE_TTL_MS }, lease),
        ...drawn({ ...put, lease: id }, key, lease),
        ...drawn({ type: 'leaseRevoke', id }, lease),
      ];
    }
    case 'denied':
      return drawn({ ...txn, do: [put, putOf('denied', `${mark}`)] }, key);
    case 'too large':
      return drawn(putOf(key, `${mark}`.padEnd(MAX_VALUE_BYTES + 1)), key);
  }
}

function drawn(operation: Operation, ...names: readonly string[]): readonly DrawnWrite[] {
  return [{ operation, names }];
}
