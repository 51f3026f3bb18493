/**
 * Runs drills: failover tests in which an operator makes the leader fail on purpose. Checks that the drill is
 * allowed, stores a record of it, and injects the fault.
 */

import type { DrillRequest } from '../../admin/faults.ts';
import type { NodeStatus } from '../../admin/status.ts';
import type { KvClient } from '../../api/local-client.ts';
import type { Millis } from '../../base/clock.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { PeerStatus } from '../../raft/status.ts';
import { type ErrorDetails, QuorateError } from '../../wire/errors.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import type { CurrentRuntime } from '../contract/active-runtime.ts';
import { writeToEventLog } from '../event-log/event-log.ts';
import type { FaultInjector } from '../host/faults.ts';

/**
 * The minimum time between the starts of two drills (failover tests), even if the leader has changed in
 * between. It is longer than the injected fault plus an election.
 */
export const MIN_DRILL_INTERVAL_MS = 10_000;
const TIMEOUT_MS = 2_000;

export interface DrillRuntime {
  readonly raft: { status(): { readonly peers: readonly PeerStatus[] } };
  readonly machine: Pick<StateMachine, 'eventLog'>;
}

export interface DrillTarget {
  /** Injects faults into this node. Undefined if drills are not allowed. */
  readonly faults: FaultInjector | undefined;
  status(): NodeStatus;
  readonly current: Pick<CurrentRuntime<DrillRuntime>, 'serving'>;
  readonly client: KvClient;
}

/**
 * The part of a drill's record that the node writes before the fault. The client adds its measurements later.
 */
export interface DrillDetails extends DrillRequest {
  /** The name of the node into which the fault is injected. */
  readonly node: string;
  readonly term: number;
}

export interface StartedDrill extends DrillDetails {
  /** The time of the drill's record in the event log, in milliseconds since 1970. */
  readonly atMs: number;
}

export class Drills {
  readonly #node: DrillTarget;
  /**
   * When the injected fault ends, on this node's monotonic clock. Further drills (failover tests) are
   * rejected until then. Without this, a node that a drill has isolated could accept another drill, because
   * it may still act as leader.
   */
  #faultEndsAt: Millis = 0;

  constructor(node: DrillTarget) {
    this.#node = node;
  }

  /** When the last drill began, in milliseconds since 1970; 0 if there was no drill. */
  get lastAt(): number {
    return this.#node.current.serving?.machine.eventLog.drill.at(-1)?.atMs ?? 0;
  }

  /** Rejects with DRILL_REJECTED if a drill is not possible now. */
  async check(request: DrillRequest): Promise<DrillDetails> {
    const faults = this.#requireAllowed();
    await this.#requirePause(faults);
    return this.#drillDetails(request);
  }

  /**
   * Checks that a drill is allowed and stores its record. The calling code must then respond to the
   * operator's request, and call `injectFault` to inject the fault.
   */
  async begin(request: DrillRequest): Promise<StartedDrill> {
    const faults = this.#requireAllowed();
    await this.#requirePause(faults);
    const details = this.#drillDetails(request);
    const atMs = faults.wallNow();
    const record = { kind: 'drill', atMs, details, minGapMs: MIN_DRILL_INTERVAL_MS } as const;
    if (!(await writeToEventLog(this.#node.client, record, TIMEOUT_MS))) {
      throw drillRejectedError('another drill was started concurrently');
    }
    // Check again that this node is the leader. The successful write of the drill's record does not prove
    // that, because the write may have been forwarded to a new leader.
    this.#requireAllowed();
    return { ...details, atMs };
  }

  injectFault({ fault, forMs }: DrillRequest): void {
    const { faults } = this.#node;
    if (faults === undefined) return;
    this.#faultEndsAt = faults.now() + forMs;
    faults.inject(fault, forMs);
  }

  #requireAllowed(): FaultInjector {
    const { faults } = this.#node;
    const status = this.#node.status();
    if (faults === undefined) {
      throw drillRejectedError(`drills are disabled on ${status.id}`, {
        hint: 'start the nodes with --drills to enable them; a drill causes a few seconds of downtime',
      });
    }
    if (faults.now() < this.#faultEndsAt) throw drillRejectedError(`a drill is in progress on ${status.id}`);
    const followers = this.#node.current.serving?.raft.status().peers ?? [];
    const why = checkDrillPreconditions(status, followers, faults.now(), faults.maxSilentMs);
    if (why !== null) throw drillRejectedError(why, { hint: 'run quorate status to check the nodes' });
    return faults;
  }

  /** Rejects if the last drill is too recent to allow another. */
  async #requirePause(faults: FaultInjector): Promise<void> {
    await this.#node.client.read({
      timeoutMs: TIMEOUT_MS,
      level: 'linearizable',
      minRevision: 0,
      query: { type: 'get', keys: [] },
    });
    const date = faults.wallNow();
    const times = (this.#node.current.serving?.machine.eventLog.drill ?? []).map(({ atMs }) => atMs);
    // Ignore records with a future date: either they were written with a wrong clock, or this node's clock is
    // wrong.
    const agoMs = date - Math.max(...times.filter((atMs) => atMs <= date));
    if (agoMs < MIN_DRILL_INTERVAL_MS) {
      const retryAfterMs = MIN_DRILL_INTERVAL_MS - agoMs;
      const message = `the last drill started ${Math.ceil(agoMs / 1_000)} s ago, and the cooldown has not elapsed`;
      throw drillRejectedError(message, {
        retryAfterMs,
        hint: `try again in ${Math.ceil(retryAfterMs / 1_000)} s`,
      });
    }
  }

  #drillDetails({ fault, forMs }: DrillRequest): DrillDetails {
    const { id, term } = this.#node.status();
    return { fault, node: id, term, forMs };
  }
}

function drillRejectedError(why: string, details: ErrorDetails = {}): QuorateError {
  return new QuorateError('DRILL_REJECTED', `cannot start a drill: ${why}`, { details });
}

// The conditions for making a leader fail on purpose.

/**
 * A drill (a failover test) is rejected if a follower lags by more log entries than this. A healthy follower
 * lags less, even in a busy cluster.
 */
const MAX_ENTRIES_BEHIND = 1_000;
const MIN_VOTERS = 3;

export type DrillTargetStatus = Pick<
  NodeStatus,
  'id' | 'role' | 'leader' | 'commitIndex' | 'lowDiskMembers' | 'duplicateIds'
> & { readonly members: readonly Pick<NodeStatus['members'][number], 'id' | 'role' | 'linked'>[] };

/** Returns the reason why a drill (a failover test) must not run now, or null if it may run. */
export function checkDrillPreconditions(
  status: DrillTargetStatus,
  followers: readonly Pick<PeerStatus, 'id' | 'state' | 'matchIndex' | 'contactAt' | 'health'>[],
  now: Millis,
  maxSilentMs: Millis,
): string | null {
  const { id, role, leader, members, commitIndex, lowDiskMembers, duplicateIds } = status;
  if (role !== 'leader') {
    return `${id} is not the leader; ${leader === null ? 'there is no leader' : `the leader is ${leader}`}`;
  }
  const voters = members.filter((each) => each.role === 'voter').length;
  if (voters < MIN_VOTERS) return `a ${voters}-voter cluster cannot tolerate a failure`;
  const responsive = new Set(
    followers.filter(({ contactAt }) => now - contactAt <= maxSilentMs).map((each) => nodeNameOf(each.id)),
  );
  const silent = members.filter((each) => each.id !== id && !(each.linked && responsive.has(each.id)));
  if (silent.length > 0) {
    return `not all nodes are up: ${id} is not connected to ${silent.map((member) => member.id).join(', ')}`;
  }
  const behind = followers.filter(
    ({ state, matchIndex, health }) =>
      state !== 'replicate' || !health.isCaughtUp || matchIndex < commitIndex - MAX_ENTRIES_BEHIND,
  );
  if (behind.length > 0) {
    return `not all nodes are caught up: ${behind.map((each) => nodeNameOf(each.id)).join(', ')}`;
  }
  if (lowDiskMembers.length > 0) return `low disk space: ${lowDiskMembers.join(', ')}`;
  return duplicateIds.length > 0 ? `two processes are running as ${duplicateIds.join(', ')}` : null;
}
