/**
 * The invariants of a recovery. They are checked against the nodes' logs and states, and against what clients
 * were told.
 */

import type { SurvivorReport } from '../../../../src/admin/survivor-report.ts';
import type { StateMachine } from '../../../../src/kv/index.ts';
import type { DurableState, Entry, LogIndex, MemberId, Term } from '../../../../src/raft/index.ts';
import type { FailoverRecord } from '../../../../src/server/event-log/failover-recorder.ts';
import { asMemberId, nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import {
  REVISIONS_INCREASE_AFTER_RESTORE,
  RestoreInvariants,
} from '../../invariants/histories/restored-clusters.ts';
import { InvariantViolation, type Observation } from '../../invariants/model/invariant.ts';
import { checkBlackBox } from '../../linearizability/black-box.ts';
import type { ClientOperation } from '../../linearizability/index.ts';
import { SIMULATION_EPOCH_MS } from '../../model/time-of-day.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { maxClockLossMs } from '../plan/clock-drift.ts';
import type { RunPlan } from '../plan/plan.ts';
import { type ClusterHistories, type ClusterHistory, decodeEntryRequests } from './cluster-histories.ts';
import type { ReachableLeader } from './reachable-majority.ts';
import type { AcknowledgedWrite } from './recovery-writer.ts';
import { hasKey, keysInEntry, keysInState } from './written-keys.ts';

const MAJORITY_STAYS = 'a reachable majority is never replaced';
// Guarantees: RECOVERY-2
const RETIRED_FOR_GOOD = 'a retired node never runs in its old cluster again';
// Guarantees: RECOVERY-6
const ONE_RECOVERED_CLUSTER = 'the same survivors bootstrap one recovered cluster';
// Guarantees: RECOVERY-2
const LOSSLESS = 'a recovery that reports no loss keeps every committed entry';
// Guarantees: RECOVERY-3
const KEEPS_SURVIVORS_WRITES = 'a recovered cluster has every committed write that a survivor had';
// Guarantees: RECOVERY-3
const WITHIN_AGE = 'a recovered cluster has every write from before the reported time';
const WRITES_KEPT = 'a cluster keeps the writes that it has acknowledged or taken over';
// Guarantees: RECOVERY-7
export const NO_FAILBACK_INVARIANT = 'a client never returns to an original cluster';

/** The circumstances in which a command has told a node to bootstrap a recovered cluster. */
export interface BootstrapRequestContext {
  readonly initialMember: MemberId;
  readonly survivors: readonly SurvivorReport[];
  /** The working majorities that the command or a survivor could reach since the command began. */
  readonly majorities: readonly ReachableLeader[];
}

type LoggedOperation = ReturnType<typeof decodeEntryRequests>[number]['operation'];

interface Bootstrapping extends BootstrapRequestContext {
  readonly old: ClusterHistory;
  readonly log: DurableState;
  isLossless: boolean;
}

export class RecoveryInvariants {
  /** The invariants that a recovered cluster shares with a restored cluster: tokens and leases. */
  readonly restores: RestoreInvariants;
  /** The orders that no node has rejected. */
  readonly orders = new Set<BootstrapRequestContext>();
  /** The nodes that the operator has ever named with `--without`. */
  readonly givenUp = new Set<string>();
  readonly #plan: RunPlan;
  readonly #histories: ClusterHistories;
  readonly #now: () => number;
  readonly #bootstraps = new Map<ClusterHistory, Bootstrapping>();
  /** Each member together with a cluster that it has reported to have retired from. */
  readonly #retired = new Set<string>();
  readonly #registerCalls = new Map<string, ClientOperation[]>();

  constructor(plan: RunPlan, histories: ClusterHistories, now: () => number) {
    this.#plan = plan;
    this.#histories = histories;
    this.#now = now;
    this.restores = new RestoreInvariants(now);
  }

  get losslessCount(): number {
    return [...this.#bootstraps.values()].filter(({ isLossless }) => isLossless).length;
  }

  onRetired(member: string, clusterId: string | null): void {
    this.#retired.add(`${member} ${clusterId}`);
  }

  /** Checks an event of a node of this cluster. */
  observe(seen: Observation, node: SimulatedNode, history: ClusterHistory): void {
    if (seen.type === 'applied') this.#onApplied(seen.entry, node, history);
    if (seen.type === 'restored' && this.#retired.has(`${seen.node} ${history.id}`)) {
      this.fail(RETIRED_FOR_GOOD, `${node.id} runs the log of ${history.id}`);
    }
  }

  #onApplied(entry: Entry, node: SimulatedNode, history: ClusterHistory): void {
    const { index, term } = entry;
    const machine = node.running?.runtime?.machine;
    if (machine === undefined || history.revisions === null) return;
    for (const key of keysInEntry(entry)) {
      if (!history.keys.has(key) && hasKey(machine, key)) history.keys.set(key, index);
    }
    // An unfinished transaction may still fail, and give its revision back.
    const revision = machine.revision - Number(machine.isUnfinished);
    if (node.term === term) history.ofLeadersTerm.set(index, revision);
    history.revisions.last = Math.max(history.revisions.last, revision);
    for (const { operation } of history.recoveryOrigin === null ? [] : decodeEntryRequests(entry)) {
      if (operation.type === 'leaseRevoke') this.restores.onLeaseRevoked(operation.id);
    }
    for (const { old, isLossless, log } of this.#bootstraps.values()) {
      if (old === history && isLossless && !contains(log, index, term)) {
        this.fail(LOSSLESS, `${node.id} applies entry ${index} of ${old.id} after the recovery`);
      }
    }
  }

  /** Checks that this recovered cluster was allowed to begin. */
  onBootstrapped(recoveredCluster: ClusterHistory, initialMember: MemberId): void {
    const old = this.#histories.withId(recoveredCluster.recoveryOrigin?.originalClusters[0]);
    const order = [...this.orders].findLast((each) => each.initialMember === initialMember);
    const log = old?.retiredLogs.get(initialMember);
    if (old === undefined || order === undefined || log === undefined) {
      this.fail(RETIRED_FOR_GOOD, `${initialMember} bootstraps without retiring`);
    }
    // A command cannot find nodes that have become members after the last entry of every survivor.
    const known = order.survivors.flatMap(({ state }) => ('log' in state ? state.log.names : []));
    for (const { host, member, reached } of order.majorities) {
      const names = reached.map(({ id }) => id);
      if (this.#histories.of(member) === old && names.some((name) => known.includes(name))) {
        this.fail(
          MAJORITY_STAYS,
          `${initialMember} bootstraps a recovered cluster, although ${host} could reach ${names.join(', ')} throughout`,
        );
      }
    }
    const members = order.survivors.map(({ member }) => member);
    for (const other of this.#bootstraps.values()) {
      const common = other.survivors.find(({ member }) => members.includes(member));
      const isGivenUp = [initialMember, other.initialMember].some((each) =>
        this.givenUp.has(nodeNameOf(each)),
      );
      if (other.old === old && common !== undefined && !isGivenUp) {
        this.fail(
          ONE_RECOVERED_CLUSTER,
          `${common.id} is a survivor for both ${other.initialMember} and ${initialMember}`,
        );
      }
    }
    this.#bootstraps.set(recoveredCluster, { ...order, old, log, isLossless: false });
  }

  /** Checks the first state of a recovered cluster. */
  onFirstState(recoveredCluster: ClusterHistory, machine: StateMachine): void {
    const bootstrapping = this.#bootstraps.get(recoveredCluster);
    if (bootstrapping === undefined) return;
    const { old, log, initialMember } = bootstrapping;
    if (machine.revision <= (old.revisions?.last ?? 0)) {
      this.fail(
        REVISIONS_INCREASE_AFTER_RESTORE,
        `${initialMember} begins at ${machine.revision}, not above ${old.revisions?.last}`,
      );
    }
    const { isLossless, completeUntilMs } = recordOf(old.id, machine);
    bootstrapping.isLossless = isLossless;
    const last = old.checks.archive.committed.at(-1)?.entry;
    if (isLossless && last !== undefined && !contains(log, last.index, last.term)) {
      this.fail(LOSSLESS, `${initialMember} is missing entry ${last.index}`);
    }
    const kept = keysInState(machine);
    for (const key of kept) recoveredCluster.keys.set(key, 0);
    const heldIndex = lastIndexHeld(bootstrapping);
    if ((recoveredCluster.recoveryOrigin?.revision ?? 0) < (old.ofLeadersTerm.get(heldIndex) ?? 0)) {
      this.fail(KEEPS_SURVIVORS_WRITES, `${initialMember} is missing the revision of entry ${heldIndex}`);
    }
    for (const [key, index] of old.keys) {
      if (!kept.has(key) && (isLossless || index <= heldIndex)) {
        this.fail(
          isLossless ? LOSSLESS : KEEPS_SURVIVORS_WRITES,
          `${initialMember} is missing ${key} of entry ${index}`,
        );
      }
    }
    const untilMs = (completeUntilMs ?? 0) - SIMULATION_EPOCH_MS - maxClockLossMs(this.#plan, 0, this.#now());
    for (const [key, atMs] of old.acknowledged) {
      if (kept.has(key)) recoveredCluster.acknowledged.set(key, atMs);
      else if (atMs < untilMs) this.fail(WITHIN_AGE, `${initialMember} is missing ${key}`);
    }
  }

  onAcknowledged({ key, revision, clientsCluster }: AcknowledgedWrite): void {
    if (revision < (this.#histories.withId(clientsCluster)?.revisions?.first ?? 0)) {
      this.fail(
        NO_FAILBACK_INVARIANT,
        `a client of ${clientsCluster} has written ${key} at revision ${revision}`,
      );
    }
    this.#histories.all
      .find(
        ({ revisions }) => revisions !== null && revisions.first <= revision && revision <= revisions.last,
      )
      ?.acknowledged.set(key, this.#now());
  }

  onRegisterCall(clusterId: string, call: ClientOperation): void {
    this.#registerCalls.set(clusterId, [...(this.#registerCalls.get(clusterId) ?? []), call]);
  }

  /** Checks the register of each cluster for linearizability, once all calls have ended. */
  checkRegisters(): void {
    for (const { id, checks } of this.#histories.all) {
      const requests = checks.archive.committed.flatMap(({ entry }) => decodeEntryRequests(entry));
      const logged = new Set(requests.map(({ operation }) => valueOf(operation)));
      // An unanswered write that is not in the log has had no effect, and would only slow the search down.
      const calls = (this.#registerCalls.get(id) ?? []).filter(
        (call) =>
          call.outcome.type === 'ok' || (call.type === 'write' && logged.has(valueOf(call.operation))),
      );
      const verdict = checkBlackBox(calls);
      if (verdict.type !== 'legal') {
        this.fail(
          // Guarantees: SAFETY-1, READ-1, WRITE-1, WRITE-2
          `linearizability (${verdict.type})`,
          verdict.type === 'illegal' ? verdict.refutation.report : `cluster ${id}`,
        );
      }
    }
  }

  /** Checks the state of a leader that has applied everything. */
  checkFinalState({ member, running }: SimulatedNode): void {
    const machine = running?.runtime?.machine;
    for (const key of this.#histories.of(member)?.acknowledged.keys() ?? []) {
      if (machine === undefined || !hasKey(machine, key)) this.fail(WRITES_KEPT, `${key} is missing`);
    }
  }

  fail(invariant: string, detail: string): never {
    throw new InvariantViolation(invariant, null, this.#now(), detail);
  }
}

/** Returns the last committed index that the newest of the survivors' logs must have. */
function lastIndexHeld({ old, survivors }: Bootstrapping): LogIndex {
  const logs = survivors.flatMap(({ member, state }) =>
    'log' in state && state.log.isTrusted ? (old.retiredLogs.get(asMemberId(member)) ?? []) : [],
  );
  const held = old.checks.archive.committed.findLast(
    ({ entry: { index, term } }) =>
      old.ofLeadersTerm.has(index) && logs.some((log) => contains(log, index, term)),
  );
  return held?.entry.index ?? 0;
}

function valueOf(operation: LoggedOperation): string | null {
  return operation.type === 'put' ? Buffer.from(operation.value).toString() : null;
}

function contains({ base, last, terms }: DurableState, index: LogIndex, term: Term): boolean {
  return (
    index <= base.index || (index <= last.index && terms.findLast(({ from }) => from <= index)?.term === term)
  );
}

/** Returns what `quorate report` shows about the recovery of this original cluster. */
function recordOf(originalCluster: string, machine: StateMachine): NonNullable<FailoverRecord['recovery']> {
  const records = machine.eventLog.failover.map(
    ({ details }): FailoverRecord => JSON.parse(Buffer.from(details).toString()),
  );
  const recovery = records.find(({ from }) => from === originalCluster)?.recovery;
  if (recovery === undefined) {
    throw new Error(`the recovered cluster of ${originalCluster} has no record of its recovery`);
  }
  return recovery;
}
