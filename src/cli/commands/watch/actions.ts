/** The action of `watch`. */

import { keyBytes } from '../../../client/arguments/keys.ts';
import type { Entry, WatchBatch, WatchEvent } from '../../../client/index.ts';
import { bytesToJson } from '../../../wire/bytes/json-bytes.ts';
import { type CommandContext, notInShellError } from '../../arguments/context.ts';
import { bytesToPrintableText, toPrintableJson } from '../../terminal/bytes-to-text.ts';
import { EXIT } from '../../terminal/exit-codes.ts';
import { toEntryJson } from '../keys/actions.ts';

export interface WatchFlags {
  readonly key?: string;
  readonly from?: number;
  readonly snapshot?: boolean;
  readonly filter?: 'puts' | 'deletes';
  readonly previous?: boolean;
  readonly limit?: number;
}

export async function watch(
  { db, out, timeoutMs, interrupt, setExitCode }: CommandContext,
  target: string | { readonly prefix: string },
  { from, snapshot = false, filter, previous, limit = Number.POSITIVE_INFINITY }: WatchFlags,
): Promise<void> {
  if (interrupt === null && limit === Number.POSITIVE_INFINITY) {
    throw notInShellError(
      'use watch … --limit 1 to wait for one change; for more, run quorate watch in another terminal',
    );
  }
  const options = { from: snapshot ? 'snapshot' : from, filter, previous, timeoutMs } as const;
  const keys = typeof target === 'string' ? target : { ...target, includeInternal: true };
  let revisions = 0;
  for await (const batch of db.watch(keys, { ...options, signal: interrupt ?? undefined })) {
    await out.writeText(
      out.format === 'table' ? formatBatch(batch) : `${toPrintableJson(toBatchJson(batch))}\n`,
    );
    if (batch.type === 'changes') revisions += 1;
    if (revisions >= limit) return;
  }
  setExitCode(EXIT.interrupted);
}

function toBatchJson(batch: WatchBatch): object {
  const { type, revision } = batch;
  const events = batch.events.map(toEventJson);
  return batch.type === 'snapshot'
    ? { type, revision, isLast: batch.isLast, events }
    : { type, revision, events };
}

function toEventJson({ type, key, entry, previous }: WatchEvent): object {
  const record = entry === undefined ? { key: bytesToJson(keyBytes(key, undefined)) } : toEntryJson(entry);
  return { type, ...record, ...(previous !== undefined && { previous: toEntryJson(previous) }) };
}

/**
 * Formats each change as a line like `17  put     config/a  blue  (was red)`. In a batch that lists the existing keys
 * (a snapshot), the verb is `is` instead of `put`.
 */
function formatBatch({ type, revision, events }: WatchBatch): string {
  return events
    .map(({ type: verb, key, entry, previous }) => {
      const what = type === 'snapshot' ? 'is' : verb;
      const value = entry === undefined ? [] : [bytesToPrintableText(entry.value)];
      const cells = [
        String(revision),
        what.padEnd(6),
        bytesToPrintableText(keyBytes(key, undefined)),
        ...value,
      ];
      return `${[...cells, ...previousValueCells(previous)].join('  ')}\n`;
    })
    .join('');
}

function previousValueCells(previous: Entry | undefined): readonly string[] {
  return previous === undefined ? [] : [`(was ${bytesToPrintableText(previous.value)})`];
}
