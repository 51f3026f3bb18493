/** Lists the content of a log, one line for each entry and each damaged part. */
import type { Entry } from '../../raft/contract/entry.ts';
import { walkLog } from '../../storage/at-rest/log-walk.ts';
import type { PlaceAtRest } from '../../storage/at-rest/place-at-rest.ts';
import { encodedEntryBytes } from '../../wire/log/entry-codec.ts';
import { decodeEnvelope } from '../../wire/log/envelope.ts';

export interface EntryLine {
  readonly index: number;
  readonly term: number;
  readonly kind: Entry['kind'];
  /** The number of operations of each kind. */
  readonly operations: Readonly<Record<string, number>>;
  /** The size of the encoded entry. */
  readonly bytes: number;
}

export type LogLine =
  | EntryLine
  /** Damage at an index of the log. */
  | { readonly index: number; readonly damage: string }
  /** Damage in a file of the log's database. */
  | { readonly file: string; readonly offset: number; readonly damage: string };

export async function* readLogLines(place: PlaceAtRest, from: number, to: number): AsyncGenerator<LogLine> {
  for (const { file, offset, what } of await place.flawsOfLog()) {
    yield { file, offset, damage: what };
  }
  for await (const piece of walkLog(await place.openRemains(), from, to)) {
    yield piece.kind === 'entry' ? lineOf(piece.entry) : { index: piece.index, damage: piece.what };
  }
}

function lineOf(entry: Entry): EntryLine {
  const { index, term, kind } = entry;
  const operations: Record<string, number> = {};
  for (const type of operationsOf(entry)) operations[type] = (operations[type] ?? 0) + 1;
  return { index, term, kind, operations, bytes: encodedEntryBytes(entry) };
}

function operationsOf(entry: Entry): readonly string[] {
  if (entry.kind !== 'command') return [];
  try {
    return decodeEnvelope(entry.data).requests.map(({ operation }) => operation.type);
  } catch {
    // The entry passed its checksum but cannot be decoded, so another version of Quorate must have written it.
    return ['unknown'];
  }
}
