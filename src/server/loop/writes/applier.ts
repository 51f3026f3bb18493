import { invariant } from '../../../base/assert.ts';
import type { Millis } from '../../../base/clock.ts';
import type { OperationResponse } from '../../../kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { Entry } from '../../../raft/contract/entry.ts';
import type { LogPosition } from '../../../raft/contract/types.ts';
import { batchOf } from '../../../wire/log/envelope.ts';
import type { LoopDeps } from '../../contract/loop-types.ts';
import type { LoopObserver } from '../../host/node-host.ts';
import type { Micros } from '../../scheduling/lane.ts';
import type { AppendedWrites } from './appended-writes.ts';

export interface ApplierOptions {
  /** The last entry that the snapshot contains; {0, 0} without a snapshot. */
  readonly restored: LogPosition;
  readonly tap?: LoopObserver;
}

/**
 * The estimated time that a restart needs to replay one entry, each write in it, and each byte that it reads
 * (docs/internals/performance.md). The estimate is one trigger for snapshots. It uses constants instead
 * of measurements, so that all nodes of a cluster take their snapshots at the same entries.
 */
const REPLAY_MS_PER_ENTRY = 0.025;
const REPLAY_MS_PER_WRITE = 0.007;
const REPLAY_MS_PER_READ_BYTE = 0.000_004;
/**
 * Each event-loop turn applies at least this fraction of the waiting entries, even beyond its work budget.
 * This bounds the backlog of a slow follower. The follower acknowledges once per turn, so it receives at most
 * one replication window of entries per turn. With a backlog of eight windows, it also applies one window per
 * turn.
 */
const MIN_BACKLOG_FRACTION = 1 / 8;
/**
 * Limits the work that a turn does to reach that fraction, because even a small entry can be expensive. The
 * limit is enough for one replication window of small puts.
 */
const MAX_BACKLOG_US: Micros = 40_000;
/**
 * The interval at which nodes compare hashes of their states, measured by the timestamps in log entries. Each
 * node hashes its state after the first entry of each interval (integrity/state-comparison.ts).
 */
const DIGEST_INTERVAL_MS = 1_000;

/** An entry that the state machine has begun to apply. */
interface EntryInProgress {
  readonly requestCount: number;
  /** The responses that are known but not delivered yet. */
  readonly responses: OperationResponse[];
  /** The number of responses that were delivered. */
  deliveredCount: number;
}

interface ApplierParts {
  readonly machine: StateMachine;
  readonly writes: AppendedWrites;
  readonly deps: Pick<LoopDeps, 'applied' | 'outageSubtracted' | 'reportDigest' | 'scheduler'>;
  readonly options: ApplierOptions;
}

/**
 * Applies committed entries to the state machine, and delivers the responses to the clients of this node. The
 * work in one event-loop turn is limited, so that heartbeats and votes are handled in between. A long entry,
 * such as the deletion of a million keys, is spread over several turns while the entries after it wait.
 */
export class Applier {
  readonly #machine: StateMachine;
  readonly #writes: AppendedWrites;
  readonly #deps: Pick<LoopDeps, 'applied' | 'outageSubtracted' | 'reportDigest' | 'scheduler'>;
  readonly #options: ApplierOptions;
  #waiting: readonly Entry[] = [];
  #applied: LogPosition;
  /** The entry that is being applied; null once all of its responses are delivered. */
  #inProgress: EntryInProgress | null = null;
  /** True from when an entry begins to be applied until `deps.applied` has reported it as complete. */
  #isEntryOpen = false;
  #bytes = 0;
  #replayMs = 0;
  /** The number of requests in the current entry, and the state machine's counters when the entry began. */
  #entryStart = { requestCount: 0, writes: 0, readBytes: 0 };
  /** The second of cluster time in which the state was last hashed (`DIGEST_INTERVAL_MS`). */
  #lastDigestSecond: number;
  /**
   * The cluster time of the current entry, in whole seconds. It is read from the entry and not from the state
   * machine, because a corrupted state machine may have a wrong clock.
   */
  #entrySecond = 0;

  constructor({ machine, writes, deps, options }: ApplierParts) {
    this.#machine = machine;
    this.#writes = writes;
    this.#applied = options.restored;
    this.#deps = deps;
    this.#options = options;
    this.#lastDigestSecond = digestIntervalOf(machine.clusterTimeMs);
  }

  /** The position of the entry that the state machine is applying, or has applied last. */
  get applied(): LogPosition {
    return this.#applied;
  }

  /** Whether entries are waiting or partly applied, so that the event loop must run again immediately. */
  get isBehind(): boolean {
    return this.#isEntryOpen || this.#waiting.length > 0;
  }

  /** The total size in bytes of the entries that this applier has applied. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The estimated time that a restart would need to replay the entries that this applier has applied. */
  get replayMs(): Millis {
    return this.#replayMs;
  }

  /** The total size in bytes of the committed entries that wait to be applied. */
  get waitingBytes(): number {
    return this.#waiting.reduce((sum, entry) => sum + (entry.kind === 'command' ? entry.data.length : 0), 0);
  }

  /**
   * Queues committed entries without applying them. Used while a long read needs the state to stay unchanged.
   */
  enqueue(entries: readonly Entry[]): void {
    if (entries.length > 0) this.#waiting = [...this.#waiting, ...entries];
  }

  /**
   * Applies committed entries within this turn's work budget (the scheduler's lane `apply`), beginning with
   * those left over from earlier calls. If an earlier call left an entry partly applied, `resumed` is called
   * between that entry and the next one, when the state is consistent and may be read.
   */
  apply(entries: readonly Entry[], resumed?: () => void): void {
    // `machine.isUnfinished` cannot tell this, because a snapshot may have finished the entry between two
    // turns.
    const isResuming = this.#isEntryOpen;
    const waiting = this.#waiting.length === 0 ? entries : [...this.#waiting, ...entries];
    let digest: { readonly at: LogPosition; readonly digest: string } | null = null;
    const lane = this.#deps.scheduler.apply;
    const maxUs = lane.remainingUs('node');
    let spentUs = 0;
    let { workUs } = this.#machine;
    let taken = 0;
    // Each iteration continues the current entry, if there is one, and begins the next once it is complete.
    for (; ; taken += 1) {
      this.#machine.advance(maxUs - spentUs - (this.#machine.workUs - workUs));
      spentUs += this.#machine.workUs - workUs;
      this.#deliverResponses();
      if (this.#machine.isUnfinished) break;
      if (this.#isEntryOpen) {
        this.#endEntry();
        if (this.#entrySecond > this.#lastDigestSecond) {
          this.#lastDigestSecond = this.#entrySecond;
          digest = { at: this.#applied, digest: this.#machine.digest() };
        }
      }
      if (taken === 0 && isResuming) resumed?.();
      const entry = waiting[taken];
      const limitUs = taken < waiting.length * MIN_BACKLOG_FRACTION ? MAX_BACKLOG_US : maxUs;
      if (entry === undefined || spentUs >= limitUs) break;
      // Measure from here, so that the reads that `resumed` has served do not count toward this budget.
      ({ workUs } = this.#machine);
      this.#beginEntry(entry);
    }
    lane.charge('node', spentUs);
    this.#waiting = waiting.slice(taken);
    // Report only the newest state hash for comparison with other nodes. One hash is taken per second of log
    // timestamps, so a node that is catching up may take many in one call.
    if (digest !== null) this.#deps.reportDigest(digest.at, digest.digest);
  }

  #beginEntry(entry: Entry): void {
    const batch = batchOf(entry);
    const { clusterTimeMs, requests } = batch;
    this.#writes.beginEntry(entry);
    const { writes, readBytes } = this.#machine.appliedTally;
    this.#entryStart = { requestCount: requests.length, writes, readBytes };
    const { clocks } = this.#machine;
    const { outageMs } = clocks;
    const responses = this.#machine.begin(entry, batch, (ordinal) => this.#writes.isAwaited(ordinal));
    if (clocks.outageMs > outageMs) this.#deps.outageSubtracted(entry, clocks.outageMs - outageMs);
    this.#inProgress = { requestCount: requests.length, responses, deliveredCount: 0 };
    if (entry.kind === 'command') this.#bytes += entry.data.length;
    this.#options.tap?.applied(entry);
    // Copy the position, because a reference to the entry would keep its data in memory.
    this.#applied = { index: entry.index, term: entry.term };
    this.#isEntryOpen = true;
    this.#entrySecond = digestIntervalOf(clusterTimeMs);
  }

  /** Delivers each response as soon as it is known, even if the entry still has work left. */
  #deliverResponses(): void {
    const entry = this.#inProgress;
    if (entry === null) return;
    for (const response of entry.responses.splice(0)) {
      this.#writes.respond(entry.deliveredCount, response);
      entry.deliveredCount += 1;
    }
    if (entry.deliveredCount < entry.requestCount) return;
    this.#inProgress = null;
    this.#writes.endEntry();
  }

  /** Reports that the current entry is fully applied, and adds its cost to the estimated replay time. */
  #endEntry(): void {
    invariant(this.#inProgress === null, 'every request of an applied entry must have a response');
    this.#isEntryOpen = false;
    const { writes, readBytes } = this.#machine.appliedTally;
    const start = this.#entryStart;
    this.#replayMs +=
      REPLAY_MS_PER_ENTRY +
      REPLAY_MS_PER_WRITE * Math.max(start.requestCount, writes - start.writes) +
      REPLAY_MS_PER_READ_BYTE * (readBytes - start.readBytes);
    this.#deps.applied();
  }
}

function digestIntervalOf(clusterTimeMs: number): number {
  return Math.floor(clusterTimeMs / DIGEST_INTERVAL_MS);
}
