/** The actions of `inspect …`. They print any damage as part of their normal output, and then fail with CORRUPT. */
import type { ClientFlags } from '../command/client-session.ts';
import { stat } from 'node:fs/promises';
import type { Writable } from 'node:stream';
import { readState } from '../../server/backups/new-cluster.ts';
import { openBackup } from '../../server/backups/read-backup.ts';
import { enterDirectory, judgeStart, readIdentity } from '../../server/inspection/data-at-rest.ts';
import type { Verdict } from '../../server/inspection/data-at-rest.ts';
import { type LogLine, readLogLines } from '../../server/inspection/log-lines.ts';
import { replay } from '../../server/inspection/replay.ts';
import { readSnapshotLines } from '../../server/inspection/snapshot-lines.ts';
import type { SnapshotLine } from '../../server/inspection/snapshot-lines.ts';
import { WITHOUT_VALUES } from '../../server/inspection/offline-state.ts';
import { nameOf, QuorateError } from '../../server/cli-exports.ts';
import { type Facts, showFacts } from '../terminal/facts.ts';
import type { Output, Shown } from '../terminal/output.ts';
import { factsOf } from '../snapshot/files.ts';

export async function inspectLog(
  out: Output,
  stderr: Writable,
  path: string,
  { from = 1, to = Number.MAX_SAFE_INTEGER, keys = false }: InspectFlags,
): Promise<void> {
  await using place = await enterDirectory(path);
  const damage: string[] = [];
  const lines = async function* (): AsyncGenerator<Shown> {
    for await (const line of readLogLines(place, from, to)) {
      if ('damage' in line) damage.push(placeOf(line));
      yield formsOf(line, { showsKeys: keys });
    }
  };
  await out.many(['INDEX', 'TERM', 'KIND', 'BYTES', 'OPERATIONS'], lines());
  const verdict = await judgeStart(place);
  if (out.format === 'json') await out.write(`${JSON.stringify(jsonOf(verdict))}\n`);
  if (verdict.verdict === 'refused') throw verdict.error;
  stderr.write(`${sentenceOf(verdict)}\n`);
  complain(path, damage, 'a node can still start with it, as described above');
}

function placeOf(line: Extract<LogLine, { damage: string }>): string {
  return 'file' in line
    ? `${line.file}, at byte ${line.offset}: ${line.damage}`
    : `index ${line.index}: ${line.damage}`;
}

function formsOf(line: LogLine, { showsKeys }: { readonly showsKeys: boolean }): Shown {
  if ('damage' in line) {
    const where = 'file' in line ? `${line.file}:${line.offset}` : String(line.index);
    return {
      json: line,
      raw: `${where}\t-\tDAMAGED\t-\t${line.damage}`,
      cells: [where, '-', 'DAMAGED', '-', line.damage],
    };
  }
  const { keys, ...withoutKeys } = line;
  const { index, term, kind, bytes, operations } = line;
  const named = showsKeys && keys.length > 0 ? `: ${keys.map((key) => JSON.stringify(key)).join(' ')}` : '';
  const told = Object.entries(operations).map(([name, count]) => (count === 1 ? name : `${count} ${name}`));
  const cells = [String(index), String(term), kind, String(bytes), told.join(', ') + named];
  return { json: showsKeys ? line : withoutKeys, raw: cells.join('\t'), cells };
}

function jsonOf(verdict: Verdict): object {
  if (verdict.verdict !== 'refused') return verdict;
  const { code, message } = verdict.error;
  return { verdict: verdict.verdict, code, message };
}

function sentenceOf(verdict: Exclude<Verdict, { verdict: 'refused' }>): string {
  return verdict.verdict === 'sound'
    ? 'sound: a node can start with it'
    : `a node can start with it: ${verdict.how.join('; ')}`;
}

/** Throws CORRUPT unless `damage` is empty. The default hint says how to check whether a node can still start. */
function complain(
  path: string,
  damage: readonly string[],
  hint = `quorate inspect log ${path} shows whether a node can start with it`,
): void {
  const [first, ...more] = damage;
  if (first === undefined) return;
  const rest = more.length === 0 ? '' : `, and ${more.length} more`;
  throw new QuorateError('CORRUPT', `${path} is damaged: ${first}${rest}`, { details: { hint } });
}

export async function inspectState(
  out: Output,
  stderr: Writable,
  path: string,
  { uncommitted = false }: InspectFlags,
): Promise<void> {
  if (await isFile(path)) {
    const { machine } = await readState(path, WITHOUT_VALUES);
    return await showFacts(out, stateFacts(machine));
  }
  await using place = await enterDirectory(path);
  const { machine, snapshotIndex, committedIndex, lastIndex, damage } = await replay(place, uncommitted);
  await showFacts(out, { ...stateFacts(machine), snapshotIndex, committedIndex, lastIndex });
  const behind = lastIndex - machine.appliedIndex;
  if (behind > 0) {
    stderr.write(`${behind} more in the log, not known to be committed; --uncommitted applies them too\n`);
  }
  complain(path, damage);
}

type Machine = Awaited<ReturnType<typeof readState>>['machine'];

function stateFacts(machine: Machine): Facts {
  const { appliedIndex, revision, history, clusterTimeMs, keyCount, leaseCount, sessionCount } = machine;
  return {
    appliedIndex,
    revision,
    floor: history.floor,
    digest: machine.digest(),
    clusterTimeMs,
    keys: keyCount,
    leases: leaseCount,
    sessions: sessionCount,
  };
}

export async function inspectIdentity(out: Output, path: string): Promise<void> {
  await using place = await enterDirectory(path);
  const { nodeId, incarnation, genesis, membership } = await readIdentity(place);
  await showFacts(out, {
    id: nodeId,
    incarnation,
    cluster: genesis?.clusterName ?? null,
    clusterId: genesis?.clusterId ?? null,
    voters: membership?.membership.voters.map(nameOf) ?? genesis?.voters.map(({ id }) => id) ?? [],
  });
}

export async function inspectSnapshot(out: Output, path: string): Promise<void> {
  const damage: string[] = [];
  const isBackup = await isFile(path);
  const lines = async function* (): AsyncGenerator<Shown> {
    for await (const line of isBackup ? ofFile(path) : ofDirectory(path)) {
      damage.push(...line.damage);
      yield snapshotForms(line);
    }
  };
  await out.many(['ID', 'INDEX', 'TERM', 'REVISION', 'FLOOR', 'BYTES', 'CHUNKS', 'STATE'], lines());
  complain(path, damage, isBackup ? 'it cannot be restored; use another snapshot file' : undefined);
}

async function* ofDirectory(path: string): AsyncGenerator<SnapshotLine> {
  await using place = await enterDirectory(path);
  yield* readSnapshotLines(place);
}

async function* ofFile(path: string): AsyncGenerator<SnapshotLine> {
  await using backup = await openBackup(path);
  const damage: string[] = [];
  for await (const { what, offset } of backup.flaws()) damage.push(`${what} (at byte ${offset})`);
  yield { id: backup.manifest.id, manifest: backup.manifest, damage };
}

function snapshotForms({ id, manifest, damage }: SnapshotLine): Shown {
  const isSound = manifest !== null && damage.length === 0;
  const state = isSound ? 'sound' : damage.length === 0 ? 'unfinished' : damage.join('; ');
  const facts = manifest === null ? {} : factsOf(manifest);
  const shown = ['index', 'term', 'revision', 'floor', 'bytes', 'chunks'].map((name) =>
    String(facts[name] ?? '-'),
  );
  const cells = [id, ...shown, state];
  return {
    json: { id, ...facts, state: isSound ? 'sound' : damage.length === 0 ? 'unfinished' : 'damaged', damage },
    raw: cells.join('\t'),
    cells,
  };
}

async function isFile(path: string): Promise<boolean> {
  return await stat(path).then(
    (found) => found.isFile(),
    () => false,
  );
}

export interface InspectFlags extends ClientFlags {
  readonly keys?: boolean;
  readonly from?: number;
  readonly to?: number;
  readonly uncommitted?: boolean;
}
