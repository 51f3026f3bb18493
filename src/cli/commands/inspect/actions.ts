/**
 * The actions of `inspect …`. They print any corruption as part of their normal output, and then fail with
 * CORRUPT.
 */

import { stat } from 'node:fs/promises';
import type { Writable } from 'node:stream';

import { shellQuote } from '../../../base/printable.ts';
import { loadBackupState } from '../../../restore/backups/new-cluster.ts';
import { type LogListingItem, listLog } from '../../../restore/inspection/log-listing.ts';
import type { StartCheck } from '../../../restore/inspection/offline-directory.ts';
import {
  checkNodeCanStart,
  openOfflineDirectory,
  readIdentity,
} from '../../../restore/inspection/offline-directory.ts';
import { WITHOUT_VALUES } from '../../../restore/inspection/offline-state.ts';
import { replayDirectory } from '../../../restore/inspection/replay.ts';
import { listSnapshots, type SnapshotSummary } from '../../../restore/inspection/snapshot-listing.ts';
import { errorWithHint, invalidArgumentError } from '../../../wire/errors.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import type { ClientFlags } from '../../arguments/client-flags.ts';
import { toPrintableJson } from '../../terminal/bytes-to-text.ts';
import { type NamedValues, printNamedValues } from '../../terminal/named-values.ts';
import type { Output, OutputRow } from '../../terminal/output.ts';
import { ProgressSteps } from '../../terminal/progress-steps.ts';
import { manifestFields } from '../snapshot/verify-restore.ts';

export async function inspectLog(
  out: Output,
  stderr: Writable,
  path: string,
  { from = 1, to = Number.MAX_SAFE_INTEGER, keys = false }: InspectFlags,
): Promise<void> {
  await using directory = await openOfflineDirectory(path);
  const corruption: string[] = [];
  const lines = async function* (): AsyncGenerator<OutputRow> {
    for await (const line of listLog(directory, from, to)) {
      if ('corruption' in line) corruption.push(describeCorruption(line));
      yield toLogRow(line, { showsKeys: keys });
    }
  };
  await out.printMany(['INDEX', 'TERM', 'KIND', 'BYTES', 'OPERATIONS'], lines());
  const verdict = await checkNodeCanStart(directory);
  if (out.format === 'json') await out.writeText(`${toPrintableJson(toStartCheckJson(verdict))}\n`);
  if (verdict.verdict === 'rejected') throw verdict.error;
  stderr.write(`${describeWhetherNodeCanStart(verdict)}\n`);
  throwIfCorrupt(path, corruption, 'a node can still start from this directory, as described above');
}

function describeCorruption(line: Extract<LogListingItem, { corruption: string }>): string {
  return 'file' in line
    ? `${line.file}, at byte ${line.offset}: ${line.corruption}`
    : `index ${line.index}: ${line.corruption}`;
}

function toLogRow(line: LogListingItem, { showsKeys }: { readonly showsKeys: boolean }): OutputRow {
  if ('corruption' in line) {
    const where = 'file' in line ? `${line.file}:${line.offset}` : String(line.index);
    return {
      json: line,
      raw: `${where}\t-\tCORRUPT\t-\t${line.corruption}`,
      cells: [where, '-', 'CORRUPT', '-', line.corruption],
    };
  }
  const { keys, ...withoutKeys } = line;
  const { index, term, kind, bytes, operations } = line;
  const named = showsKeys && keys.length > 0 ? `: ${keys.map((key) => JSON.stringify(key)).join(' ')}` : '';
  const counts = Object.entries(operations).map(([name, count]) => (count === 1 ? name : `${count} ${name}`));
  const cells = [String(index), String(term), kind, String(bytes), counts.join(', ') + named];
  return { json: showsKeys ? line : withoutKeys, raw: cells.join('\t'), cells };
}

function toStartCheckJson(verdict: StartCheck): object {
  if (verdict.verdict !== 'rejected') return verdict;
  const { code, message } = verdict.error;
  return { verdict: verdict.verdict, code, message };
}

function describeWhetherNodeCanStart(verdict: Exclude<StartCheck, { verdict: 'rejected' }>): string {
  return verdict.verdict === 'intact'
    ? 'intact: a node can start from this directory'
    : `a node can start from this directory: ${verdict.how.join('; ')}`;
}

/**
 * Throws CORRUPT unless `corruption` is empty. The default hint says how to check whether a node can still
 * start.
 */
function throwIfCorrupt(
  path: string,
  corruption: readonly string[],
  hint = `run quorate inspect log ${shellQuote(path)} to check whether a node can still start`,
): void {
  const [first, ...more] = corruption;
  if (first === undefined) return;
  const rest = more.length === 0 ? '' : `, and ${more.length} more`;
  throw errorWithHint('CORRUPT', `${path} is corrupt: ${first}${rest}`, hint);
}

export async function inspectState(
  out: Output,
  stderr: Writable,
  path: string,
  { uncommitted = false }: InspectFlags,
): Promise<void> {
  using steps = new ProgressSteps(out.progress);
  if (await isFile(path)) {
    const { machine } = await loadBackupState(path, { ...WITHOUT_VALUES, progress: steps.progress });
    return await printNamedValues(out, summarizeStateMachine(machine));
  }
  await using directory = await openOfflineDirectory(path);
  const { machine, snapshotIndex, committedIndex, lastIndex, corruption } = await replayDirectory(
    directory,
    uncommitted,
    { onStep: steps.show },
  );
  steps.finish();
  await printNamedValues(out, {
    ...summarizeStateMachine(machine),
    snapshotIndex,
    committedIndex,
    lastIndex,
  });
  const unapplied = lastIndex - machine.appliedIndex;
  if (unapplied > 0) {
    stderr.write(
      `possibly uncommitted log entries skipped: ${unapplied}; use --uncommitted to include them\n`,
    );
  }
  throwIfCorrupt(path, corruption);
}

type LoadedStateMachine = Awaited<ReturnType<typeof loadBackupState>>['machine'];

function summarizeStateMachine(machine: LoadedStateMachine): NamedValues {
  const { appliedIndex, revision, history, clusterTimeMs, keyCount, leaseCount, sessionCount } = machine;
  return {
    appliedIndex,
    revision,
    compactRevision: history.compactRevision,
    digest: machine.digest(),
    clusterTimeMs,
    keys: keyCount,
    leases: leaseCount,
    sessions: sessionCount,
  };
}

export async function inspectIdentity(out: Output, path: string): Promise<void> {
  await using directory = await openOfflineDirectory(path);
  const { nodeId, incarnation, genesis, membership } = await readIdentity(directory);
  await printNamedValues(out, {
    id: nodeId,
    incarnation,
    cluster: genesis?.clusterName ?? null,
    clusterId: genesis?.clusterId ?? null,
    voters: membership?.membership.voters.map(nodeNameOf) ?? genesis?.voters.map(({ id }) => id) ?? [],
  });
}

export async function inspectSnapshot(out: Output, path: string): Promise<void> {
  if (await isFile(path)) {
    const hint = `use quorate snapshot verify ${shellQuote(path)} to check a snapshot file`;
    throw invalidArgumentError(`${path} is a file, not a data directory`, hint);
  }
  await using directory = await openOfflineDirectory(path);
  const corruption: string[] = [];
  const lines = async function* (): AsyncGenerator<OutputRow> {
    for await (const line of listSnapshots(directory)) {
      corruption.push(...line.corruption);
      yield toSnapshotRow(line);
    }
  };
  await out.printMany(
    ['ID', 'INDEX', 'TERM', 'REVISION', 'COMPACT_REVISION', 'BYTES', 'CHUNKS', 'STATE'],
    lines(),
  );
  throwIfCorrupt(path, corruption);
}

function toSnapshotRow({ id, manifest, corruption }: SnapshotSummary): OutputRow {
  const isIntact = manifest !== null && corruption.length === 0;
  const state = isIntact ? 'intact' : corruption.length === 0 ? 'unfinished' : corruption.join('; ');
  const facts = manifest === null ? {} : manifestFields(manifest);
  const shown = ['index', 'term', 'revision', 'compactRevision', 'bytes', 'chunks'].map((name) =>
    String(facts[name] ?? '-'),
  );
  const cells = [id, ...shown, state];
  return {
    json: {
      id,
      ...facts,
      state: isIntact ? 'intact' : corruption.length === 0 ? 'unfinished' : 'corrupt',
      corruption,
    },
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
