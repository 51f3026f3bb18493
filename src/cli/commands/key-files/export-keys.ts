/** The action of `export keys`. */

import { shellQuote } from '../../../base/printable.ts';
import type { Db, Entry } from '../../../client/index.ts';
import { invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import type { CommandContext } from '../../arguments/context.ts';
import { replaceFile } from '../../terminal/replace-file.ts';
import type { FileEntry } from './formats/key-file.ts';
import {
  classifyExport,
  FOOTER_LINE,
  formatHeaderLine,
  formatKeyLine,
  isCoordinationKey,
  readKeyLines,
} from './formats/key-lines.ts';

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
  const { prefix = '' } = flags;
  let revision = 0;
  let isComplete = false;
  const counts = { exported: 0, expired: 0, leased: 0, coordination: 0 };
  const remainingMsOf = lifetimeReader(db);
  async function* pieces(): AsyncGenerator<string> {
    revision = flags.revision ?? (await db.txn({ do: [] })).revision;
    const range = { prefix, includeInternal: true };
    // The current count is only an estimate, but a count at the revision would visit every key.
    const task = { label: 'exporting', unit: 'keys', total: await db.count(range) };
    // A node measures the remaining time when it reads a key, also at an earlier revision. The time of the
    // header precedes every read, so an import never subtracts too little.
    let piece = formatHeaderLine(revision, prefix, db.status().clusterId, new Date());
    for await (const entry of progress.track(db.scan(range, { atRevision: revision }), task)) {
      if (isCoordinationKey(entry.key)) {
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
    if (kind === 'no-keys') return null;
    if (!isComplete) {
      const task = { label: 'checking the earlier export', unit: 'keys' };
      return await findOtherSource(db, prefix, progress.track(readKeyLines(old, old), task));
    }
    if (counts.exported > 0) return null;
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

/** Says why an export of `prefix` is no new version of the entries `old`; null if it is one. */
async function findOtherSource(
  db: Db,
  prefix: string,
  old: AsyncIterable<FileEntry>,
): Promise<string | null> {
  // The client learns the id of the cluster with its first request.
  await db.txn({ do: [] });
  const { clusterId } = db.status();
  try {
    for await (const { key, header } of old) {
      if (header?.prefix !== undefined && header.prefix !== prefix) {
        return `it is an export of ${header.prefix === '' ? 'all keys' : `the prefix ${shellQuote(header.prefix)}`}`;
      }
      if (header?.clusterId !== undefined && header.clusterId !== clusterId) {
        return 'it is an export of another cluster';
      }
      if (!Buffer.from(key).toString().startsWith(prefix)) {
        return `it has keys outside the prefix ${shellQuote(prefix)}`;
      }
    }
  } catch (error) {
    if (!QuorateError.is(error) || error.code !== 'INVALID_ARGUMENT') throw error;
    return 'it is an export that is truncated or invalid';
  }
  return null;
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
