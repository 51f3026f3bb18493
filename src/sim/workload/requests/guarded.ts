/**
 * The keys of the lock that simulated clients compete for, and the keys that the lock protects. Other clients sometimes
 * delete a range (keys.ts) that includes the keys of the lock's wait queue. Such a delete releases the lock, but leaves
 * the protected keys intact.
 */
import type { FenceOperation, KeyRange } from '../../../kv/contract/operation.ts';
import { lineOf } from '../../../wire/keys/ticket-prefixes.ts';
import { bytes } from './keys.ts';

export const LINE = lineOf('lock', 'count');
export const TICKETS: KeyRange = { start: LINE, end: bytes('~lock/count$') };
export const PREFIX = bytes('g/');
export const GUARDED: KeyRange = { start: PREFIX, end: bytes('g0') };
/** The key of the protected counter. The holder of the lock reads it and writes back the value plus one. */
export const COUNT = bytes('g/count');
export const SUM = bytes('g/sum');
export const LAST = bytes('g/last');

export const GUARD: FenceOperation = { type: 'fenceSet', prefix: PREFIX, line: LINE };
