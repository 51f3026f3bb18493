import type { Entry } from '../../raft/contract/entry.ts';
import type { Operation, OperationResponse, TxnStep } from '../../kv/contract/operation-and-query-types.ts';
import { declaredKeyAccessesOf } from '../../ops/touched-keys.ts';
import { isWrite, OPS } from '../../ops/index.ts';
import type { Millis, LogPosition } from '../../raft/contract/types.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { decodeEnvelope } from '../../wire/log/envelope.ts';
import type { LoopObserver } from '../host/node-host.ts';
import type { LoopPorts } from '../loop/loop-types.ts';
import type { Micros } from '../scheduling/lane.ts';
import { STEP_US } from '../scheduling/scheduler.ts';
import type { AppendedWrites } from './appended-writes.ts';

export interface ApplierOptions {
  /** The last entry that the snapshot contains; {0, 0} without a snapshot. */
  readonly restored: LogPosition;
  readonly tap?: LoopObserver;
}

/**
 * The estimated time that a restart needs to replay one entry, and each write in it (Node 20, docs/limits.md). These
 * are constants and not measurements, so that all nodes of a cluster make their snapshots at the same entries.
 */
const REPLAY_MS_PER_ENTRY = 0.025;
const REPLAY_MS_PER_WRITE = 0.007;
/** The cost of a put, and of each operation of a transaction. */
const WRITE_US: Micros = 4;
/**
 * Each this many bytes of a written key cost `STEP_US`. A key is copied, compared and hashed several times, so a put
 * with a key of 4 KB takes over 100 µs.
 */
const KEY_BYTES_PER_STEP = 64;
/**
 * Each event-loop turn applies at least this fraction of the waiting entries, even beyond its work budget. This bounds
 * the backlog of a slow follower. The follower acknowledges once per turn, so it receives at most one replication
 * window of entries per turn. With a backlog of eight windows, it also applies one window per turn.
 */
const MIN_BACKLOG_FRACTION = 1 / 8;
/**
 * The interval at which nodes compare hashes of their states, measured by the timestamps in log entries. Each node
 * hashes its state after the first entry of each interval (integrity/state-comparison.ts).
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
  readonly ports: Pick<LoopPorts, 'applied' | 'reportDigest' | 'scheduler'>;
  readonly options: ApplierOptions;
}

/**
 * Applies committed entries to the state machine, and delivers the responses to the clients of this node. The work in
 * one event-loop turn is limited, so that heartbeats and votes are handled in between. A long entry, such as the
 * deletion of a million keys, is spread over several turns while the entries after it wait.
 */
export class Applier {
  readonly #machine: StateMachine;
  readonly #writes: AppendedWrites;
  readonly #ports: Pick<LoopPorts, 'applied' | 'reportDigest' | 'scheduler'>;
  readonly #options: ApplierOptions;
  #waiting: readonly Entry[] = [];
  #applied: LogPosition;
  /** The entry that is being applied; null once all of its responses are delivered. */
  #inProgress: EntryInProgress | null = null;
  /** True from when an entry begins to be applied until `ports.applied` has reported it as complete. */
  #isEntryOpen = false;
  #bytes = 0;
  #replayMs = 0;
  #lastDigestSecond: number;
  /**
   * The cluster time of the current entry, in whole seconds. It is read from the entry and not from the state machine,
   * because a corrupted state machine may have a wrong clock.
   */
  #entrySecond = 0;

  constructor({ machine, writes, ports, options }: ApplierParts) {
    this.#machine = machine;
    this.#writes = writes;
    this.#applied = options.restored;
    this.#ports = ports;
    this.#options = options;
    this.#lastDigestSecond = digestIntervalOf(machine.clusterTimeMs);
  }

  /** The position of the entry that the state machine is applying, or has applied last. */
  get applied(): LogPosition {
    return this.#applied;
  }

  /** Whether entries are waiting or partly applied, so that the event loop must run again at once. */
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

  /** Queues committed entries without applying them. Used while a long read needs the state to stay unchanged. */
  enqueue(entries: readonly Entry[]): void {
    if (entries.length > 0) this.#waiting = [...this.#waiting, ...entries];
  }

  /**
   * Applies committed entries within the budget of the lane `apply`, beginning with those left over from earlier calls.
   * Calls `resumed` when it has completed an entry that an earlier call began, before it begins the next one.
   */
  apply(entries: readonly Entry[], resumed?: () => void): void {
    // Not `machine.isUnfinished`: a snapshot in progress may have done the rest of the entry between two turns.
    const isResuming = this.#isEntryOpen;
    const waiting = this.#waiting.length === 0 ? entries : [...this.#waiting, ...entries];
    let digest: { readonly at: LogPosition; readonly digest: string } | null = null;
    const lane = this.#ports.scheduler.apply;
    const maxUs = lane.remainingUs('node');
    let spentUs = 0;
    let taken = 0;
    for (; ; taken += 1) {
      spentUs += STEP_US * this.#machine.advance(Math.max(0, maxUs - spentUs) / STEP_US);
      this.#deliverResponses();
      if (this.#machine.isUnfinished) break;
      if (this.#isEntryOpen && this.#endEntryAndCheckDigestDue())
        digest = { at: this.#applied, digest: this.#machine.digest() };
      if (taken === 0 && isResuming) resumed?.();
      const entry = waiting[taken];
      if (entry === undefined || (spentUs >= maxUs && taken >= waiting.length * MIN_BACKLOG_FRACTION)) break;
      spentUs += this.#beginEntry(entry);
    }
    lane.charge('node', spentUs);
    this.#waiting = waiting.slice(taken);
    // Report only the newest state hash for comparison with other nodes. One hash is taken per second of log
    // timestamps, so a node that is catching up may take many in one call.
    if (digest !== null) this.#ports.reportDigest(digest.at, digest.digest);
  }

  /** Begins to apply the entry. Returns the estimated cost of its writes. */
  #beginEntry(entry: Entry): Micros {
    const { clusterTimeMs, requests } =
      entry.kind === 'command' ? decodeEnvelope(entry.data) : EMPTY_ENVELOPE;
    this.#writes.beginEntry(entry);
    const responses = this.#machine.begin(entry.index, clusterTimeMs, requests, entry.term, (ordinal) =>
      this.#writes.isAwaited(ordinal),
    );
    this.#inProgress = { requestCount: requests.length, responses, deliveredCount: 0 };
    if (entry.kind === 'command') this.#bytes += entry.data.length;
    this.#options.tap?.applied(entry);
    // Copy the position, because a reference to the entry would keep its data in memory.
    this.#applied = { index: entry.index, term: entry.term };
    this.#isEntryOpen = true;
    this.#entrySecond = digestIntervalOf(clusterTimeMs);
    let writes = 0;
    let keySteps = 0;
    for (const { operation } of requests) {
      writes += applyCostInWrites(operation);
      keySteps += longKeyCost(operation);
    }
    this.#replayMs += REPLAY_MS_PER_ENTRY + REPLAY_MS_PER_WRITE * writes;
    return WRITE_US * writes + STEP_US * keySteps;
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

  /**
   * Reports that the current entry is fully applied. Returns true if it is the first entry in a new second of cluster
   * time; the nodes compare their state digests at these entries.
   */
  #endEntryAndCheckDigestDue(): boolean {
    this.#isEntryOpen = false;
    this.#ports.applied();
    const isFirst = this.#entrySecond > this.#lastDigestSecond;
    this.#lastDigestSecond = Math.max(this.#lastDigestSecond, this.#entrySecond);
    return isFirst;
  }
}

/**
 * Returns the cost of applying the operation, as a number of simple writes. A renewal costs one write for each lease or
 * session in it. A lease expiry costs only one, because `StateMachine.advance` counts its work separately.
 */
function applyCostInWrites(operation: Operation): number {
  if (operation.type === 'txn') return operation.do.length;
  return 'ids' in operation && !OPS[operation.type].deletesUnnamedKeys ? operation.ids.length : 1;
}

/** Returns the extra cost of the long keys that an operation writes. Both branches of a transaction count. */
function longKeyCost(operation: Operation | TxnStep): number {
  let steps = 0;
  if (isWrite(operation)) {
    for (const { does, key } of declaredKeyAccessesOf(operation))
      if (does === 'write') steps += Math.floor(key.length / KEY_BYTES_PER_STEP);
  }
  if (operation.type !== 'txn') return steps;
  for (const step of operation.do) steps += longKeyCost(step);
  for (const step of operation.otherwise) steps += longKeyCost(step);
  return steps;
}

function digestIntervalOf(clusterTimeMs: number): number {
  return Math.floor(clusterTimeMs / DIGEST_INTERVAL_MS);
}

const EMPTY_ENVELOPE = { clusterTimeMs: 0, requests: [] } as const;
