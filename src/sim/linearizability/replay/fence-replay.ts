/** The replay checker's own minimal implementation of fencing tokens and of tickets (the keys of lock waiters). */
import type { FenceOperation, Reply, Revision, WriteOperation } from '../../../kv/contract/operation.ts';
import { linesOver, ticketDigits } from '../history/fenced-lines.ts';
import { bytesText } from '../history/text.ts';

type TokenOf = (line: string) => Revision | null;

export class FenceReplay {
  readonly #fences = new Map<string, string>();

  apply(operation: FenceOperation, revision: Revision): Reply {
    const prefix = bytesText(operation.prefix);
    if (operation.type === 'fenceRemove') {
      return { type: 'fenceRemove', revision, removed: this.#fences.delete(prefix) };
    }
    this.#fences.set(prefix, bytesText(operation.line));
    return { type: 'fenceSet', revision };
  }

  /**
   * Returns the key prefix of a lock whose current fencing token the write needs but does not carry. Returns null if
   * the write is permitted.
   */
  lineAgainst(write: WriteOperation, tokenOf: TokenOf): string | null {
    const line = write.fence === undefined ? null : bytesText(write.fence.line);
    if (line !== null && tokenOf(line) !== write.fence?.token) return line;
    const { start, end } = write.type === 'delete' ? write.target : { start: write.key, end: null };
    const from = bytesText(start);
    const to = end === null ? `${from}\0` : end.length === 0 ? null : bytesText(end);
    return [...linesOver(this.#fences, from, to)].toSorted().find((needed) => needed !== line) ?? null;
  }
}

/**
 * Returns the write as the store executes it at `revision`. A put with the `ticket` option adds a waiter to a lock's
 * queue: the store appends the revision to the key, and writes that key only if it is absent. Other writes are returned
 * unchanged.
 */
export function numbered(write: WriteOperation, revision: Revision): WriteOperation {
  if (write.type !== 'put' || write.ticket === undefined) return write;
  const { ticket: _, ...put } = write;
  const key = Uint8Array.from([...put.key, ...Buffer.from(ticketDigits(revision))]);
  return { ...put, key, conditions: [{ type: 'absent' }] };
}
