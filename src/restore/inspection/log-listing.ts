/** Lists the content of a log, one line for each entry and each corrupt part. */
import type { Operation } from '../../kv/contract/operation-and-query-types.ts';
import { touchedKeysOf } from '../../ops/touched-keys.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import { walkLog } from '../../storage/offline/log-walk.ts';
import type { OfflineDirectory } from '../../storage/offline/offline-directory.ts';
import { encodedEntryBytes } from '../../wire/log/entry-codec.ts';
import { decodeEnvelope } from '../../wire/log/envelope.ts';

export interface EntrySummary {
  readonly index: number;
  readonly term: number;
  readonly kind: Entry['kind'];
  /** The number of operations of each kind. */
  readonly operations: Readonly<Record<string, number>>;
  /** The keys that the operations write or delete, as text; for a range, its first key. */
  readonly keys: readonly string[];
  /** The size of the encoded entry. */
  readonly bytes: number;
}

export type LogListingItem =
  | EntrySummary
  /** Corruption at an index of the log. */
  | { readonly index: number; readonly corruption: string }
  /** Corruption in a file of the log's database. */
  | { readonly file: string; readonly offset: number; readonly corruption: string };

export async function* listLog(
  directory: OfflineDirectory,
  from: number,
  to: number,
): AsyncGenerator<LogListingItem> {
  for (const { file, offset, what } of await directory.findLogCorruption()) {
    yield { file, offset, corruption: what };
  }
  for await (const piece of walkLog(await directory.openCorruptLog(), from, to)) {
    yield piece.kind === 'entry'
      ? summarizeEntry(piece.entry)
      : { index: piece.index, corruption: piece.what };
  }
}

function summarizeEntry(entry: Entry): EntrySummary {
  const { index, term, kind } = entry;
  const found = operationsOf(entry);
  const operations: Record<string, number> = {};
  for (const { type } of found ?? [{ type: 'unknown' }]) operations[type] = (operations[type] ?? 0) + 1;
  const keys = (found ?? []).flatMap(writtenKeysOf).map((key) => Buffer.from(key).toString());
  return { index, term, kind, operations, keys, bytes: encodedEntryBytes(entry) };
}

function operationsOf(entry: Entry): readonly Operation[] | null {
  if (entry.kind !== 'command') return [];
  try {
    return decodeEnvelope(entry.data).requests.map(({ operation }) => operation);
  } catch {
    // The entry passed its checksum but cannot be decoded, so another version of Quorate must have written
    // it.
    return null;
  }
}

function writtenKeysOf(operation: Operation): readonly Uint8Array[] {
  return touchedKeysOf(operation).flatMap(({ does, key }) => (does === 'read' ? [] : [key]));
}
