/**
 * Records each outage in the event log: from the last sign of a working leader until a leader serves again. A
 * leadership transfer is no outage.
 *
 * A node that hears no leader cannot tell whether the cluster is down or the node is partitioned. Cluster
 * time tells it afterwards, because it advances only while a leader has a majority (cluster-clock.ts):
 *
 *   outage = time on this node's clock − advance of cluster time
 *
 * The new leader records what it has measured. If it was started during the outage, it records an outage of
 * unknown length. A follower adds its own record if it has measured much more than the event log shows, and
 * `quorate report` prefers the longest record for the same terms (cli/commands/drill/failovers.ts).
 */

import type { FailoverRecord as ReportedFailover } from '../../admin/event-log.ts';
import type { KvClient } from '../../api/local-client.ts';
import type { Millis } from '../../base/clock.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { Term } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RaftStatus } from '../../raft/status.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import { knownClusterTimeOf } from '../contract/active-runtime.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import type { Logger } from '../host/logger.ts';
import type { HostClock } from '../host/node-host.ts';
import { parseEventDetails, writeToEventLog } from './event-log.ts';

const TIMEOUT_MS = 10_000;
/**
 * The pause before a failed request is retried. A follower also gives the leader this long to store its
 * record.
 */
const RETRY_MS = 1_000;
const MAX_ATTEMPTS = 5;
const MAX_UNSTORED = 16;
/**
 * Cluster time may fall behind by this much without an outage, and the measurements of two nodes may differ
 * by it.
 */
const TOLERANCE_MS = 2_000;
/** The share by which the speed of two nodes' clocks may differ. */
const CLOCK_DRIFT = 0.001;

export type FailoverRecord = Readonly<Omit<ReportedFailover, 'at'>>;

export interface ObservedRuntime {
  readonly isServing: boolean;
  readonly raft: Pick<Raft, 'clusterTimeMs' | 'commitIndex' | 'termsThrough' | 'leaderHeardAt'> & {
    status(): Pick<RaftStatus, 'base'>;
  };
  readonly machine: Pick<StateMachine, 'clusterTimeMs' | 'eventLog'>;
  readonly loop: { readonly view: Pick<LeaderView, 'leader' | 'term' | 'isLeader' | 'isTransfer'> };
}

export interface FailoverRecorderDeps {
  readonly clock: HostClock;
  /** Returns milliseconds since 1970. */
  readonly wallNow: () => number;
  readonly log: Logger;
  readonly client: KvClient;
}

/** A moment at which this node knew a leader. */
interface Observation {
  readonly leader: NonNullable<LeaderView['leader']>;
  readonly term: Term;
  readonly at: Millis;
  readonly clusterTimeMs: Millis;
}

interface UnstoredOutage {
  readonly atMs: number;
  readonly details: FailoverRecord;
  /**
   * A follower's record is stored only if the event log lacks more than this of the outage; null for the
   * leader's.
   */
  readonly toleranceMs: Millis | null;
  attempts: number;
}

export class FailoverRecorder {
  readonly #node: FailoverRecorderDeps;
  /** The last sign of a working leader; null until this process has seen one. */
  #served: Observation | null = null;
  /** When this node first missed a leader after `#served`. */
  #lostAt: Millis | null = null;
  readonly #unstored: UnstoredOutage[] = [];
  /** When the next request may begin; Infinity while one is open. */
  #idleUntil: Millis = 0;

  constructor(node: FailoverRecorderDeps) {
    this.#node = node;
  }

  /** Called on each change of leadership, and periodically in between. */
  observe(runtime: ObservedRuntime): void {
    const now = this.#node.clock.now();
    const seen = observationOf(runtime, now);
    if (seen === null) {
      if (!runtime.loop.view.isTransfer) this.#lostAt ??= now;
      return;
    }
    const isUninterrupted = this.#followService(runtime, seen);
    if (now < this.#idleUntil) return;
    const [outage] = this.#unstored;
    if (!isUninterrupted) this.#begin(() => this.#measure(runtime, seen));
    else if (outage !== undefined) this.#begin(() => this.#store(runtime, outage));
  }

  /** Updates the last sign of service. Returns false instead if an outage may lie between it and `seen`. */
  #followService({ raft, loop: { view } }: ObservedRuntime, seen: Observation): boolean {
    const served = this.#served;
    if (served === null) {
      if (view.isLeader) return false;
      // A leader that has committed nothing has not ended an outage.
      if (raft.termsThrough(raft.commitIndex).at(-1)?.term !== seen.term) return true;
    } else if (served.term === seen.term) {
      if (view.isLeader && outageBetween(served, seen) > TOLERANCE_MS) return false;
      if (seen.clusterTimeMs <= served.clusterTimeMs) return true;
    } else if (this.#lostAt !== null || outageBetween(served, seen) > TOLERANCE_MS) {
      return false;
    }
    // A follower's cluster time is that of the last append, which may be the leader's last sign of life.
    this.#served = view.isLeader ? seen : { ...seen, at: raft.leaderHeardAt };
    this.#lostAt = null;
    return true;
  }

  /**
   * Defers `work` with a timer, because no request may begin within a turn. `work` resolves with the pause
   * after it.
   */
  #begin(work: () => Promise<Millis>): void {
    const { clock, log } = this.#node;
    const pause = (ms: Millis): void => {
      this.#idleUntil = clock.now() + ms;
    };
    this.#idleUntil = Infinity;
    clock.schedule(0, () => {
      work().then(pause, (error: unknown) => {
        log.debug({ err: error }, 'failed to record an outage; will retry');
        pause(RETRY_MS);
      });
    });
  }

  /** Waits until a leader serves, and measures the outage. If that fails, the outage goes on. */
  async #measure(runtime: ObservedRuntime, elected: Observation): Promise<Millis> {
    const { clock, client, wallNow } = this.#node;
    const query = { type: 'get', keys: [] } as const;
    await client.read({ timeoutMs: TIMEOUT_MS, level: 'linearizable', minRevision: 0, query });
    const seen = runtime.isServing ? observationOf(runtime, clock.now()) : null;
    if (seen === null) return 0;
    const { isLeader } = runtime.loop.view;
    const served = this.#served;
    // A leader's cluster time runs from its election, which is before it serves.
    const first = isLeader && elected.term === seen.term ? elected : seen;
    const details =
      served === null
        ? describeRestart(runtime, seen)
        : describeOutage({ served, lostAt: this.#lostAt, elected: first, servedAt: seen.at });
    this.#served = seen;
    this.#lostAt = null;
    if (details === null || details.term < details.fromTerm || this.#unstored.length === MAX_UNSTORED) {
      return 0;
    }
    const toleranceMs = isLeader ? null : TOLERANCE_MS + CLOCK_DRIFT * (seen.at - (served ?? seen).at);
    this.#unstored.push({ atMs: wallNow() - (details.servedMs ?? 0), details, toleranceMs, attempts: 0 });
    return isLeader ? 0 : RETRY_MS;
  }

  async #store({ machine }: ObservedRuntime, outage: UnstoredOutage): Promise<Millis> {
    const { client, log } = this.#node;
    const { atMs, details } = outage;
    const records = machine.eventLog.failover.map(parseEventDetails);
    try {
      if (isMissingFrom(records, outage)) {
        await writeToEventLog(client, { kind: 'failover', atMs, details }, TIMEOUT_MS);
      }
    } catch (error) {
      outage.attempts += 1;
      if (outage.attempts < MAX_ATTEMPTS) return RETRY_MS;
      log.warn({ err: error }, 'failed to record an outage; it may be missing from quorate report');
    }
    this.#unstored.shift();
    return 0;
  }
}

function observationOf(runtime: ObservedRuntime, at: Millis): Observation | null {
  const { leader, term } = runtime.loop.view;
  if (leader === null) return null;
  return { leader, term, at, clusterTimeMs: knownClusterTimeOf(runtime) };
}

/**
 * Returns for how long no leader worked. Cluster time goes back if a majority was restarted, which counts as
 * no advance.
 */
function outageBetween(earlier: Observation, later: Observation): Millis {
  return Math.max(0, later.at - earlier.at - Math.max(0, later.clusterTimeMs - earlier.clusterTimeMs));
}

interface OutageTimes {
  readonly served: Observation;
  readonly lostAt: Millis | null;
  readonly elected: Observation;
  readonly servedAt: Millis;
}

function describeOutage({ served, lostAt, elected, servedAt }: OutageTimes): FailoverRecord {
  const electedMs = outageBetween(served, elected);
  const unledMs = elected.at - (lostAt ?? elected.at);
  return {
    from: nodeNameOf(served.leader),
    fromTerm: served.term,
    to: nodeNameOf(elected.leader),
    term: elected.term,
    noticedMs: Math.max(0, electedMs - unledMs),
    electedMs,
    servedMs: electedMs + servedAt - elected.at,
  };
}

/**
 * Describes the outage that was ended by the first leader that this process knows; null if the cluster is
 * new.
 */
function describeRestart({ raft }: ObservedRuntime, { leader, term }: Observation): FailoverRecord | null {
  const earlier = raft.termsThrough(raft.commitIndex).findLast((run) => run.term < term);
  // The log of a restored cluster begins with this term.
  const fromTerm = earlier?.term ?? raft.status().base.term;
  if (fromTerm === 0 || fromTerm === term) return null;
  return {
    from: '',
    fromTerm,
    to: nodeNameOf(leader),
    term,
    noticedMs: null,
    electedMs: null,
    servedMs: null,
  };
}

/**
 * Whether the outage adds to the stored records. These may hold anything, because clients can write them too.
 */
function isMissingFrom(
  records: readonly Partial<FailoverRecord>[],
  { details, toleranceMs }: UnstoredOutage,
): boolean {
  const same = records.filter(
    ({ fromTerm = 0, term = 0 }) => fromTerm < details.term && details.fromTerm < term,
  );
  if (same.some(({ recovery }) => recovery !== undefined)) return false;
  if (toleranceMs === null) return true;
  if (details.servedMs === null) return same.length === 0;
  const storedMs = same.reduce((sum, { servedMs }) => sum + (servedMs ?? -Infinity), 0);
  return details.servedMs - storedMs > toleranceMs;
}
