/**
 * The key prefixes of locks and elections. Programs that take tickets and those that display them use the same ones:
 *
 *   lock jobs/nightly     ~lock/jobs/nightly#0000000000000042
 *   election primary      ~election/primary#0000000000000057
 *
 * Each prefix ends with #, which an escaped name cannot contain, so no prefix is a prefix of another. In a name, # is
 * escaped as %23 and % as %25.
 */
import type { Bytes } from '../../kv/contract/operation.ts';
import { QuorateError } from '../errors.ts';
import { encoder } from '../bytes/text-coders.ts';

export type LineKind = 'lock' | 'election' | 'semaphore' | 'barrier' | 'queue';

const LONE_SURROGATE = /\p{Surrogate}/u;
const TICKET_DIGITS = 16;

/** Returns the key prefix under which the named lock, election or similar keeps its tickets. */
export function lineOf(kind: LineKind, name: string): Bytes {
  if (typeof name !== 'string' || name === '' || LONE_SURROGATE.test(name)) {
    throw new QuorateError('INVALID_ARGUMENT', `the name of a ${kind} must be a string that is not empty`);
  }
  const escaped = name.replaceAll('%', '%25').replaceAll('#', '%23');
  return encoder.encode(`~${kind}/${escaped}#`);
}

/** Returns the key of the ticket that was created at this revision. */
export function ticketKey(line: Bytes, revision: number): Bytes {
  return Uint8Array.from([...line, ...encoder.encode(String(revision).padStart(TICKET_DIGITS, '0'))]);
}
