/** The action of `watch`. */
import type { Entry, WatchBatch, WatchEvent } from '../../client/index.ts';
import { keyBytes } from '../../client/arguments/keys.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import { cellOf, jsonOf, jsonText } from '../terminal/bytes-text.ts';
import { EXIT } from '../terminal/exit-codes.ts';
import { entryJson } from '../keys/actions.ts';
import type { KeySession } from '../command/session.ts';

export interface WatchFlags {
  readonly key?: string;
  readonly from?: number;
  readonly snapshot?: boolean;
  readonly filter?: 'puts' | 'deletes';
  readonly previous?: boolean;
  readonly limit?: number;
}

export async function watch(
  { db, out, interrupt, ends }: KeySession,
  target: string | { readonly prefix: string },
  { from, snapshot = false, filter, previous, limit = Number.POSITIVE_INFINITY }: WatchFlags,
): Promise<void> {
  if (interrupt === null && limit === Number.POSITIVE_INFINITY) throw endless();
  const options = { from: snapshot ? 'snapshot' : from, filter, previous } as const;
  let revisions = 0;
  for await (const batch of db.watch(target, { ...options, signal: interrupt ?? undefined })) {
    await out.write(out.format === 'table' ? linesOf(batch) : `${jsonText(jsonOfBatch(batch))}\n`);
    if (batch.type === 'changes') revisions += 1;
    if (revisions >= limit) return;
  }
  ends(EXIT.interrupted);
}

function endless(): QuorateError {
  return new QuorateError(
    'INVALID_ARGUMENT',
    'this command does not end by itself, and the shell of the demo cannot interrupt it',
    {
      details: {
        hint: 'watch … --limit 1 waits for one change; for more, run quorate watch in another terminal',
      },
    },
  );
}

function jsonOfBatch(batch: WatchBatch): object {
  const { type, revision } = batch;
  const events = batch.events.map(jsonOfEvent);
  return batch.type === 'snapshot'
    ? { type, revision, isLast: batch.isLast, events }
    : { type, revision, events };
}

function jsonOfEvent({ type, key, entry, previous }: WatchEvent): object {
  const record = entry === undefined ? { key: jsonOf(keyBytes(key, undefined)) } : entryJson(entry);
  return { type, ...record, ...(previous !== undefined && { previous: entryJson(previous) }) };
}

/**
 * Formats each change as a line like `17  put     config/a  blue  (was red)`. In a batch that lists the existing keys
 * (a snapshot), the verb is `is` instead of `put`.
 */
function linesOf({ type, revision, events }: WatchBatch): string {
  return events
    .map(({ type: verb, key, entry, previous }) => {
      const what = type === 'snapshot' ? 'is' : verb;
      const value = entry === undefined ? [] : [cellOf(entry.value)];
      const cells = [String(revision), what.padEnd(6), cellOf(keyBytes(key, undefined)), ...value];
      return `${[...cells, ...before(previous)].join('  ')}\n`;
    })
    .join('');
}

function before(previous: Entry | undefined): readonly string[] {
  return previous === undefined ? [] : [`(was ${cellOf(previous.value)})`];
}
