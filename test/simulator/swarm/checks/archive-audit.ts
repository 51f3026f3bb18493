/**
 * Runs the log archive job, and restores from its directory at the end of the run with the product's code.
 *
 * While there is one history, restores are compared with historical reads on the committed log. After a fork
 * or a restore that log is not known, so the archive is only compared with itself: the log must lead from
 * each snapshot to the later ones of its range.
 */

import type { KvRecord, Revision, StateLimits } from '../../../../src/kv/index.ts';
import { ALL_IN_MEMORY, createStateMachine } from '../../../../src/kv/index.ts';
import type { Entry } from '../../../../src/raft/index.ts';
import { type ArchiveRange, findRanges, readCatalog } from '../../../../src/restore/archive/catalog.ts';
import { loadRestorePoint } from '../../../../src/restore/archive/restore-point.ts';
import { applyEntry } from '../../../../src/server/maintenance/snapshots/restore.ts';
import { type LogPage, pageEndPosition } from '../../../../src/server/recovery/log-page.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { FEATURE_LEVELS } from '../../../../src/wire/versions.ts';
import { MemoryArchiveDirectory } from '../../disk/memory-archive-directory.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import {
  allRecordsOf,
  describeDifference,
  describeRecord,
  ONE_PAGE,
  SCAN,
} from '../../invariants/service/records.ts';
import { withClientDeadlines } from '../../model/clocks.ts';
import { NO_CLOCKS } from '../../model/state.ts';
import type { SimulatedNode, SimulationContext } from '../../node/simulated-node.ts';
import { ArchiveJob, type ArchiveJobDeps } from '../../workload/archive-job.ts';
import type { RunPlan } from '../plan/plan.ts';
import type { SingleHistoryChecks } from './single-history-checks.ts';

// Guarantees: RESTORE-3
const RESTORES = 'a restore to a revision has the records of that revision';
const ONLY_COMMITTED = 'the archive gets only committed entries';
const IS_CURRENT = 'the archive catches up';

/** The most restores of a run for each kind of revision: at the end of a log entry, and inside one. */
const MAX_RESTORES = 10;

type ArchiveEvent = 'restores from a log archive' | 'gaps in a log archive';

interface RecordsAtRevision {
  readonly records: readonly KvRecord[];
  /** The outages that are subtracted from their deadlines. */
  readonly outageMs: number;
}

interface ArchiveAuditWorld extends Pick<SimulationContext, 'kernel' | 'network' | 'random' | 'note'> {
  readonly nodes: readonly SimulatedNode[];
}

interface ArchiveAuditParts extends Pick<ArchiveJobDeps, 'world' | 'draws'> {
  readonly singleHistory: Pick<SingleHistoryChecks, 'archive' | 'tolerance'>;
  readonly stateLimits: StateLimits;
}

export class ArchiveAudit {
  readonly #job: ArchiveJob;
  readonly #parts: ArchiveAuditParts;
  /** The directory as it was when a second history became possible; null until then. */
  #ofSingleHistory: MemoryArchiveDirectory | null = null;
  #committedAtStop = 0;
  #restoreCount = 0;

  constructor(
    { stateLimits }: RunPlan,
    world: ArchiveAuditWorld,
    singleHistory: ArchiveAuditParts['singleHistory'],
  ) {
    const parts = { world, singleHistory, stateLimits, draws: world.random.stream('archive job') };
    this.#parts = parts;
    this.#job = new ArchiveJob({
      ...parts,
      host: 'c1',
      nodes: world.nodes,
      note: (line) => world.note(line),
      onRequest: () => {
        const { length } = parts.singleHistory.archive.committed;
        return (page) => this.#checkPage(page, length);
      },
    });
  }

  start(): void {
    this.#job.start();
  }

  stop(): void {
    this.#job.stop();
    this.#committedAtStop = this.#parts.singleHistory.archive.committed.length;
  }

  onSingleHistoryOver(): void {
    this.#ofSingleHistory ??= new MemoryArchiveDirectory(this.#job.dir);
  }

  /** @throws InvariantViolation */
  async check(
    { hasRecovered }: { readonly hasRecovered: boolean },
    count: (event: ArchiveEvent, times: number) => void,
  ): Promise<void> {
    const dir = new MemoryArchiveDirectory(this.#job.dir);
    const ranges = await this.#rangesOf(dir);
    for (const { first, snapshots, logs } of ranges) {
      // Without the later snapshots, the log is known to reach only its last mark.
      const reached = logs.flatMap(({ marks }) => marks).at(-1)?.revision ?? first.revision;
      for (const { name, revision } of snapshots.slice(1, 3).filter((each) => each.revision <= reached)) {
        this.#compare(
          revision,
          await this.#restore(dir, revision, first.name),
          await this.#restore(dir, revision, name),
        );
      }
    }
    await this.#compareWithCommittedLog(this.#ofSingleHistory ?? dir);
    count('restores from a log archive', this.#restoreCount);
    count('gaps in a log archive', this.#job.gapCount);
    const lastIndex = Math.max(0, ...ranges.map(({ last }) => last.index));
    if (hasRecovered && lastIndex < this.#committedAtStop) {
      throw this.#violation(IS_CURRENT, `it ends at index ${lastIndex}, before ${this.#committedAtStop}`);
    }
  }

  #checkPage(page: LogPage, committedBefore: number): void {
    const { singleHistory, world } = this.#parts;
    if (singleHistory.tolerance === 'over') return;
    const { committed } = singleHistory.archive;
    const wrong = page.entries.find(({ index, term }) => committed[index - 1]?.entry.term !== term);
    if (wrong !== undefined) {
      world.kernel.fail(this.#violation(ONLY_COMMITTED, `a node sends entry ${wrong.index}@${wrong.term}`));
    }
    const { index } = pageEndPosition(page);
    if (page.currentRevision !== null && index < committedBefore) {
      world.kernel.fail(
        this.#violation(IS_CURRENT, `a current page ends at ${index}, before ${committedBefore}`),
      );
    }
  }

  async #rangesOf(dir: MemoryArchiveDirectory): Promise<readonly ArchiveRange[]> {
    const catalog = await readCatalog(dir, { check: 'every byte' });
    const [corruption] = catalog.corruption;
    if (corruption !== undefined) throw this.#violation(RESTORES, corruption.error.message);
    return findRanges(catalog);
  }

  async #compareWithCommittedLog(dir: MemoryArchiveDirectory): Promise<void> {
    const { singleHistory, stateLimits } = this.#parts;
    const log = singleHistory.archive.committed.map(({ entry }) => entry);
    const targets = this.#randomRevisions(log, await this.#rangesOf(dir));
    const machine = createStateMachine(stateLimits);
    for (const entry of log) {
      const before = machine.revision;
      applyEntry(machine, entry);
      for (const revision of targets.filter((each) => before < each && each <= machine.revision)) {
        const result = machine.query({ type: 'historical', revision, read: SCAN }, ONE_PAGE);
        // The read fails if the same entry has compacted the revision.
        if (result.type !== 'historical' || result.result.type !== 'scan') continue;
        this.#compare(revision, await this.#restore(dir, revision), {
          records: result.result.records,
          outageMs: machine.clocks.outageMs,
        });
      }
    }
  }

  /**
   * Returns the ends of the ranges, and random revisions in them. Those inside an entry are rare, and
   * preferred.
   */
  #randomRevisions(log: readonly Entry[], ranges: readonly ArchiveRange[]): readonly Revision[] {
    const { draws, stateLimits } = this.#parts;
    const machine = createStateMachine(stateLimits);
    const ends = new Set<Revision>();
    for (const entry of log) {
      applyEntry(machine, entry);
      ends.add(machine.revision);
    }
    const all = ranges.flatMap(({ first, lastRevision }) =>
      Array.from({ length: lastRevision - first.revision + 1 }, (_, offset) => first.revision + offset),
    );
    const drawn = [all, all.filter((revision) => !ends.has(revision))].flatMap((revisions) =>
      revisions.slice(0, MAX_RESTORES).map(() => draws.pick(revisions)),
    );
    return [...new Set([...drawn, ...ranges.map(({ lastRevision }) => lastRevision)])];
  }

  async #restore(
    dir: MemoryArchiveDirectory,
    revision: Revision,
    snapshot?: string,
  ): Promise<RecordsAtRevision> {
    const state = { stateLimits: this.#parts.stateLimits, newMemory: () => ALL_IN_MEMORY };
    const options = {
      target: { type: 'revision', revision },
      state,
      snapshot,
      levels: FEATURE_LEVELS,
      warn: () => {},
    } as const;
    const { machine } = await loadRestorePoint(dir, options).catch((error: unknown) => {
      throw QuorateError.is(error)
        ? this.#violation(RESTORES, `revision ${revision}: ${error.message}`)
        : error;
    });
    this.#restoreCount += 1;
    return { records: allRecordsOf(machine), outageMs: machine.clocks.outageMs };
  }

  #compare(revision: Revision, restored: RecordsAtRevision, expected: RecordsAtRevision): void {
    // An outage makes no revision, so a snapshot can have subtracted more than the entry that made its revision.
    const laterOutageMs = Math.max(restored.outageMs, expected.outageMs);
    const describe = ({ records, outageMs }: RecordsAtRevision): string[] =>
      withClientDeadlines({ ...NO_CLOCKS, outageMs: laterOutageMs - outageMs }, records).map(describeRecord);
    const difference = describeDifference(describe(restored), describe(expected));
    if (difference !== null) throw this.#violation(RESTORES, `revision ${revision} ${difference}`);
  }

  #violation(invariant: string, detail: string): InvariantViolation {
    return new InvariantViolation(invariant, null, this.#parts.world.kernel.now(), detail);
  }
}
