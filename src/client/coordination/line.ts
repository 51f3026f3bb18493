/**
 * The wait queue of a lock, called a line. Each program creates a ticket: a key that ends with its creation revision
 * (wire/keys/ticket-prefixes.ts). The program with the oldest ticket holds the lock:
 *
 *   ~lock/nightly#0000000000000042   holds the lock
 *   ~lock/nightly#0000000000000057   watches 42
 *   ~lock/nightly#0000000000000061   watches 57
 *
 * Each program watches only the ticket before its own, so that releasing the lock wakes only one program.
 */
import { QuorateError } from '../../wire/errors.ts';
import { lineOf, ticketKey, type LineKind } from '../../wire/keys/ticket-prefixes.ts';
import { keyBytes, keyText } from '../arguments/keys.ts';
import type { Range } from '../arguments/ranges.ts';
import type { Value } from '../arguments/values.ts';
import type { Attempt, Tools } from './hold.ts';

export function lineText(kind: LineKind, name: string): string {
  return keyText(lineOf(kind, name));
}

export function ticketText(line: string, token: number): string {
  return keyText(ticketKey(keyBytes(line, undefined), token));
}

/**
 * Joins the wait queue whose keys have the prefix `line`, by creating a key there. Waits until that key is the oldest
 * in the queue, and returns its creation revision, which is the fencing token.
 */
export async function turn(
  { store }: Tools,
  line: string,
  value: Value,
  { lease, patience }: Attempt,
): Promise<number> {
  const ticket = { put: line, value, ticket: true, lease } as const;
  const take = { do: [ticket, lastTwo({ prefix: line })] } as const;
  const taken = await patience.insist((limits) => store.txn(take, limits));
  const token = taken.revision;
  const mine = ticketText(line, token);
  let { revision } = taken;
  let [, last] = taken.results;
  for (;;) {
    const [own, before] = last.entries;
    if (own?.key !== mine) throw new QuorateError('LEASE_NOT_FOUND', `the ticket ${mine} is gone`);
    lease.lost.throwIfAborted();
    if (before === undefined) return token;
    await patience.change({ in: before.key, from: revision + 1, filter: 'deletes' }, lease.lost);
    const look = { do: [lastTwo({ start: line, end: `${mine}\0` })] } as const;
    const seen = await patience.insist((limits) => store.txn(look, limits));
    ({ revision } = seen);
    [last] = seen.results;
  }
}

function lastTwo<R extends Range>(range: R): { scan: R; reverse: true; limit: 2; keysOnly: true } {
  return { scan: range, reverse: true, limit: 2, keysOnly: true };
}
