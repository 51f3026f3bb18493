/**
 * Follows the first cluster and each of its recovered clusters. Each has one history, with its own invariants
 * of Raft, although they may run side by side. The clusters of a restore or of a second `init` are not
 * followed.
 */
import type { DurableState, Entry, LogIndex, MemberId } from '../../../../src/raft/index.ts';
import { decodeEnvelope } from '../../../../src/wire/log/envelope.ts';
import type { RecoveryOrigin } from '../../../../src/wire/messages/peer-protocol.ts';
import type { Observation } from '../../invariants/model/invariant.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { SingleHistoryChecks } from '../checks/single-history-checks.ts';
import type { RunPlan } from '../plan/plan.ts';

export class ClusterHistory {
  readonly id: string;
  readonly checks: SingleHistoryChecks;
  /** null for the first cluster. */
  readonly recoveryOrigin: RecoveryOrigin | null;
  /** null until a node has loaded the cluster's first state. */
  revisions: { readonly first: number; last: number } | null = null;
  /**
   * The revision after each entry that was committed in its own term. Every newer log has such an entry
   * (Raft §5.4.2).
   */
  readonly ofLeadersTerm = new Map<LogIndex, number>();
  /** The index at which each key of the writers was first seen in a state; 0 if it was taken over. */
  readonly keys = new Map<string, LogIndex>();
  /**
   * When each key was acknowledged, by this cluster or by an original cluster from which it was taken over.
   */
  readonly acknowledged = new Map<string, number>();
  readonly retiredLogs = new Map<MemberId, DurableState>();

  constructor(id: string, checks: SingleHistoryChecks, recoveryOrigin: RecoveryOrigin | null) {
    this.id = id;
    this.checks = checks;
    this.recoveryOrigin = recoveryOrigin;
  }
}

export class ClusterHistories {
  readonly #plan: RunPlan;
  readonly #first: SingleHistoryChecks;
  readonly #byId = new Map<string, ClusterHistory>();
  readonly #byMember = new Map<MemberId, ClusterHistory | undefined>();

  constructor(plan: RunPlan, first: SingleHistoryChecks) {
    this.#plan = plan;
    this.#first = first;
  }

  /** All clusters, in the order of bootstrap. */
  get all(): readonly ClusterHistory[] {
    return [...this.#byId.values()];
  }

  /** The clusters without a recovered cluster. Two of them are a split brain. */
  get current(): readonly ClusterHistory[] {
    const replaced = this.all.flatMap(({ recoveryOrigin }) => recoveryOrigin?.originalClusters ?? []);
    return this.all.filter(({ id }) => !replaced.includes(id));
  }

  withId(id: string | null | undefined): ClusterHistory | undefined {
    return this.#byId.get(id ?? '');
  }

  /** Returns the cluster whose log the member has. */
  of(member: MemberId): ClusterHistory | undefined {
    return this.#byMember.get(member);
  }

  /**
   * Takes every event before the checks do. Returns the recovered cluster that the event shows for the first
   * time.
   */
  observe(seen: Observation, node: SimulatedNode): ClusterHistory | null {
    if (seen.type === 'started') this.#beginHistory(seen.node, seen.recovered);
    if ((seen.type !== 'opened' && seen.type !== 'bootstrapped') || seen.cluster === null) return null;
    const { cluster } = seen;
    const recoveryOrigin = this.#byId.has(cluster) ? undefined : node.disk.identity?.genesis?.recoveryOrigin;
    if (this.#byId.size === 0) this.#byId.set(cluster, new ClusterHistory(cluster, this.#first, null));
    if (recoveryOrigin !== undefined) {
      const plan = { ...this.#plan, size: 1, spares: this.#plan.size + this.#plan.spares - 1 };
      this.#byId.set(
        cluster,
        new ClusterHistory(cluster, new SingleHistoryChecks(plan, [seen.node]), recoveryOrigin),
      );
    }
    this.#byMember.set(seen.node, this.#byId.get(cluster));
    return recoveryOrigin === undefined ? null : (this.#byId.get(cluster) ?? null);
  }

  /**
   * The invariants expect a log from index 1 on. So empty entries stand for the first snapshot of a recovered
   * cluster.
   */
  #beginHistory(node: MemberId, recovered: DurableState): void {
    const history = this.of(node);
    const {
      base,
      memberships: [first],
    } = recovered;
    if (
      history?.recoveryOrigin === null ||
      history?.checks.archive.committed.length !== 0 ||
      first === undefined
    ) {
      return;
    }
    const entries = Array.from(
      { length: base.index },
      (_, at): Entry =>
        at + 1 < base.index
          ? { kind: 'noop', index: at + 1, term: base.term, termId: 0 }
          : { kind: 'membership', ...base, membership: first.membership },
    );
    history.checks.observe({ type: 'started', node, recovered: { ...recovered, commitHint: 0 }, entries }, 0);
    for (const entry of entries) history.checks.observe({ type: 'applied', node, entry, digest: null }, 0);
  }
}

export function decodeEntryRequests(entry: Entry): ReturnType<typeof decodeEnvelope>['requests'] {
  return entry.kind === 'command' ? decodeEnvelope(entry.data).requests : [];
}
