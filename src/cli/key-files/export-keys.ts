/** The action of `export keys`. */

import { shellQuote } from '../../base/printable.ts';
import type { Db, Entry } from '../../client/index.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import type { CommandContext } from '../command/context.ts';
import { replaceFile } from '../terminal/replace-file.ts';
import { classifyExport, FOOTER_LINE, formatHeaderLine, formatKeyLine } from './formats/key-lines.ts';

export interface ExportFlags {
  readonly prefix?: string;
  readonly revision?: number;
  readonly lost?: string;
  readonly overwrite?: boolean;
}

/** Lines are written in pieces of about this many characters, which saves a system call for each key. */
const PIECE_LENGTH = 64 * 1024;

export async function exportKeys(
  { db, out, printNotice, progress }: CommandContext,
  file: string,
  flags: ExportFlags,
): Promise<void> {
  if (file.endsWith('/')) {
    const hint = `to export keys with this prefix, use --prefix ${shellQuote(file)}`;
    throw invalidArgumentError(`${file} is not a valid file name`, hint);
  }
  let revision = 0;
  let isComplete = false;
  const counts = { exported: 0, expired: 0, leased: 0, coordination: 0 };
  const remainingMsOf = lifetimeReader(db);
  async function* pieces(): AsyncGenerator<string> {
    revision = flags.revision ?? (await db.txn({ do: [] })).revision;
    let piece = formatHeaderLine(revision, flags.prefix ?? '');
    const range = { prefix: flags.prefix ?? '', includeInternal: true };
    // The current count is only an estimate, but a count at the revision would visit every key.
    const task = { label: 'exporting', unit: 'keys', total: await db.count(range) };
    for await (const entry of progress.track(db.scan(range, { atRevision: revision }), task)) {
      // These keys contain revisions and times of this cluster, which mean something else in another.
      if (parseWaitQueue(entry.key) !== null) {
        counts.coordination += 1;
        continue;
      }
      const remainingMs = await remainingMsOf(entry);
      const omitted = entry.lease === 0n ? 'expired' : 'leased';
      counts[remainingMs === 0 ? omitted : 'exported'] += 1;
      if (remainingMs !== 0) piece += formatKeyLine({ key: entry.keyBytes, value: entry.value, remainingMs });
      if (piece.length < PIECE_LENGTH) continue;
      yield piece;
      piece = '';
    }
    isComplete = true;
    yield piece + FOOTER_LINE;
  }
  const reasonToKeep = async (old: string): Promise<string | null> => {
    const kind = await classifyExport(old);
    if (kind === 'no-export') return 'it is not a file from quorate export';
    if (kind === 'no-keys' || !isComplete || counts.exported > 0) return null;
    const selection = flags.prefix === undefined ? '' : ` with the prefix ${shellQuote(flags.prefix)}`;
    return `it has keys, but the cluster has none to export${selection}`;
  };
  const ifExists = flags.overwrite === true ? 'overwrite' : reasonToKeep;
  if (file === '-') await out.writeAll(pieces());
  else await replaceFile({ name: file, ifExists }, pieces());
  const { exported, expired, leased, coordination } = counts;
  if (coordination > 0) printNotice(`lock and queue keys skipped: ${coordination}`);
  if (expired > 0) printNotice(`expired keys skipped: ${expired}`);
  if (leased > 0) {
    printNotice(
      `keys skipped because their lease expired, was revoked or belongs to another user: ${leased}`,
    );
  }
  const sentence = `exported ${exported} ${exported === 1 ? 'key' : 'keys'} at revision ${revision}`;
  if (file === '-') printNotice(sentence);
  else await out.printOne({ json: { exported, revision }, raw: String(exported), cells: [sentence] });
}

/** Returns a function that gives the time that a key or its lease has left. It asks once for each lease. A node hides the
 * leases of other users, so these count as expired. */
function lifetimeReader(db: Db): (entry: Entry) => Promise<number | undefined> {
  const leases = new Map<bigint, number>();
  return async ({ lease, remainingMs }) => {
    if (lease === 0n) return remainingMs;
    const leftMs = leases.get(lease) ?? (await db.leases.get(lease))?.remainingMs ?? 0;
    leases.set(lease, leftMs);
    return leftMs;
  };
}
