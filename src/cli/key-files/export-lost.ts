/** The action of `export keys --lost`. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { shellQuote } from '../../wire/bytes/printable.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { type LostState, readLostState } from '../../server/restore/inspection/lost-state.ts';
import { NOT_A_DATA_DIRECTORY_HINT } from '../../server/restore/inspection/offline-directory.ts';
import type { CommandContext } from '../command/context.ts';
import { readEventLog } from '../drill/event-log.ts';
import { replaceFile } from '../terminal/files.ts';
import { applyWriteGroups, requireNoConflicts } from './apply-write-groups.ts';
import { formatHeaderLine, formatWriteGroupLine, type WriteGroupLine, FOOTER_LINE } from './key-lines.ts';
import { groupRevisions, isReapplied, type LostWriteGroup, reconstructWrites } from './lost-groups.ts';
import { compareKeys } from './lost-keys.ts';
import { DEFAULT_LIMITS } from '../../wire/node-defaults.ts';

/** The highest value of the setting `maxTxnOps`. The cluster enforces its own. */
const MAX_GROUP_WRITES = 10_000;

const DIFFERENCES = {
  lost: 'this write is missing from the cluster',
  deleted: 'this delete is missing from the cluster',
  conflict: 'this key may also have been modified in the cluster',
} as const;

/** Writes the export and the conflict report. Then rejects with CORRUPT if the directory is corrupt, or with CONFLICT. */
export async function exportLostKeys(
  context: CommandContext,
  file: string,
  { lost: dir, prefix = '' }: { readonly lost: string; readonly prefix?: string },
): Promise<void> {
  const { db, out, printNotice, interrupt } = context;
  if (file !== '-') for (const name of [file, `${file}.conflicts`]) requireNewFile(name);
  // The client learns the id of the cluster with its first request.
  await db.txn({ do: [] });
  using state = await readLostState(dir, db.status().clusterId).catch((error: unknown) =>
    rethrowWithDirectoryHint(dir, error),
  );
  const sinceRevision = await findSinceRevision(context, state);
  const maxBytes = (db.status().limits ?? DEFAULT_LIMITS).maxRequestBytes;
  async function* groups(): AsyncGenerator<WriteGroupLine> {
    const revisions = state.lostRevisions();
    if (revisions === null) return yield* compareStates(context, state, prefix);
    for (const group of groupRevisions(revisions, state.clusterTimeMs))
      for (const line of linesOf(state, group, { prefix, sinceRevision, maxBytes }))
        yield { ...line, stateAtMs: state.stateAtMs };
  }
  async function* lines(): AsyncGenerator<string> {
    yield formatHeaderLine(state.revision);
    for await (const group of groups()) {
      interrupt?.throwIfAborted();
      yield formatWriteGroupLine(group);
    }
    yield FOOTER_LINE;
  }
  if (file === '-') for await (const line of lines()) await out.write(line);
  else await replaceFile(file, lines());
  printNotice(
    `locks, job attempts and access rules are not exported; quorate snapshot save FILE --data ${shellQuote(dir)} saves everything`,
  );
  const report = file === '-' ? null : `${file}.conflicts`;
  const counts = await applyWriteGroups(context, groups(), { report, isDryRun: true });
  const { applied: applicable, skipped, conflicts } = counts;
  const sentence = `exported the saved writes through revision ${state.revision}; groups: ${applicable} applicable, ${skipped} already applied, ${conflicts} conflicting`;
  if (file === '-') printNotice(sentence);
  else
    await out.printOne({
      json: { applicable, skipped, conflicts },
      raw: String(applicable),
      cells: [sentence],
    });
  if (state.corruption.length > 0) throw corruptionError(dir, state.corruption);
  requireNoConflicts(counts, report);
}

/** Returns the revision after which the cluster's own writes begin. A recovery skips the revisions before its first. */
async function findSinceRevision(context: CommandContext, state: LostState): Promise<number> {
  const failovers = state.takenRevision === null ? [] : (await readEventLog(context)).failovers;
  const recovery = failovers.find(({ from }) => from === state.clusterId)?.recovery;
  return recovery?.firstRevision ?? state.sharedRevision ?? 0;
}

function linesOf(
  state: LostState,
  { id, keys }: LostWriteGroup,
  {
    prefix,
    sinceRevision,
    maxBytes,
  }: { readonly prefix: string; readonly sinceRevision: number; readonly maxBytes: number },
): readonly WriteGroupLine[] {
  const latin1Prefix = Buffer.from(prefix).toString('latin1');
  const selected = keys.filter(({ text }) => text.startsWith(latin1Prefix));
  if (selected.length === 0) return [];
  const { writes, expected, conflict } = reconstructWrites(state, keys);
  if (writes.length === 0) return [];
  const group = `${state.clusterId}/${id}`;
  const bytes = writes
    .flatMap((write) => Object.values(write))
    .reduce<number>((sum, field) => sum + (field instanceof Uint8Array ? field.length : 0), 0);
  if (bytes > maxBytes || writes.length > MAX_GROUP_WRITES)
    return writes.map((write, at) => ({
      group: `${group}#${at}`,
      conflict: 'the group is too large for one transaction',
      writes: [write],
    }));
  const line = { group, conflict, writes, ifUnchanged: { sinceRevision, keys: expected } };
  if (state.corruption.length > 0)
    return [{ ...line, conflict: 'the directory is corrupt, so the group may be incomplete' }];
  return [
    selected.length < keys.length ? { ...line, conflict: 'the group has keys outside --prefix' } : line,
  ];
}

/** Yields all differences as one conflicting group, because it is unknown which of them were written together. */
async function* compareStates(
  { db }: CommandContext,
  state: LostState,
  prefix: string,
): AsyncGenerator<WriteGroupLine> {
  const cause =
    state.sharedRevision === null ? 'the divergence point is unknown' : 'the lost revisions were compacted';
  const atRevision = (await db.txn({ do: [] })).revision;
  const current = db.scan({ prefix, includeInternal: true }, { atRevision });
  let part = 0;
  for await (const { key, kind } of compareKeys(state.records(Buffer.from(prefix)), current, state)) {
    const text = Buffer.from(key).toString('latin1');
    if (!isReapplied(text)) continue;
    const { writes, conflict = DIFFERENCES[kind] } =
      kind === 'deleted'
        ? { writes: [{ delete: key }] }
        : reconstructWrites(state, [{ text, modRevision: 0 }]);
    yield {
      group: `${state.clusterId}/all#${part}`,
      conflict: `the groups cannot be reconstructed because ${cause}; ${conflict}`,
      writes,
      stateAtMs: state.stateAtMs,
    };
    part += 1;
  }
}

/** An earlier export may be the last copy of the writes of a directory that was removed. */
function requireNewFile(name: string): void {
  if (!existsSync(name)) return;
  const hint =
    'specify a different FILE or move the existing one, which may contain writes exported from another directory';
  throw invalidArgumentError(`${name} already exists`, hint);
}

/** Replaces the hints that are meant for the data directory of a stopped node. */
async function rethrowWithDirectoryHint(dir: string, error: unknown): Promise<never> {
  if (
    !QuorateError.is(error) ||
    (error.code !== 'DATA_LOCKED' && error.details.hint !== NOT_A_DATA_DIRECTORY_HINT)
  )
    throw error;
  const isEmptied =
    /^lost(?:\.\d+)?$/u.test(path.basename(dir)) && (await readdir(dir).catch(() => null))?.length === 0;
  const hint = isEmptied
    ? `the directory is empty; remove it to clear the quorate doctor finding: rmdir ${shellQuote(dir)}`
    : 'leave the node running and specify DIR/lost, where DIR is its data directory; quorate doctor lists ' +
      'affected nodes';
  throw errorWithHint(error.code, error.message, hint, { cause: error });
}

function corruptionError(dir: string, corruption: readonly string[]): QuorateError {
  const hint =
    'the export contains only readable data and may be incomplete or incorrect; prefer another original ' +
    "node's directory";
  return errorWithHint('CORRUPT', `${dir} is corrupt: ${corruption.join('; ')}`, hint);
}
