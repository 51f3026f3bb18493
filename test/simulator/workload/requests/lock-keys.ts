/**
 * The keys of the lock that simulated clients compete for, and the keys that the lock protects. Other clients
 * sometimes delete a range (keys.ts) that includes the keys of the lock's wait queue. Such a delete releases
 * the lock, but leaves the protected keys intact.
 */
import type { FenceOperation, KeyRange } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { waitQueuePrefix } from '../../../../src/wire/keys/wait-queue-keys.ts';
import { bytes } from './keys.ts';

export const WAIT_QUEUE = waitQueuePrefix('lock', 'count');
export const WAIT_QUEUE_RANGE: KeyRange = { start: WAIT_QUEUE, end: bytes('~lock/count$') };
export const FENCED_PREFIX = bytes('g/');
export const FENCED_RANGE: KeyRange = { start: FENCED_PREFIX, end: bytes('g0') };
/** The key of the protected counter. The holder of the lock reads it and writes back the value plus one. */
export const COUNT_KEY = bytes('g/count');
export const SUM_KEY = bytes('g/sum');
export const LAST_KEY = bytes('g/last');

export const SET_FENCE: FenceOperation = { type: 'fenceSet', prefix: FENCED_PREFIX, waitQueue: WAIT_QUEUE };
