/**
 * Keeps the latest status of each member, from which `src/health` derives the findings that the page shows.
 */

import { isConnectedTo, type MemberStatus, type NodeStatus } from '../../admin/status.ts';
import type { ClusterReport, NodeReport } from '../../health/report.ts';
import { buildClusterReport, currentMembers, NO_RESPONSE } from '../../health/report.ts';
import { compareLineage, type Lineage } from '../../wire/names/lineage.ts';

/**
 * Why the page has no status from a node. `unreachable`: the connection fails. `late`: the node does not
 * respond in time. `rejecting`: the node responds, but rejects the page's request. `locked`: the node
 * requires a valid access token.
 */
export type PollFailure = 'unreachable' | 'late' | 'rejecting' | 'locked';

const ERRORS: Readonly<Record<PollFailure, string>> = {
  unreachable: 'the browser cannot connect',
  late: NO_RESPONSE,
  rejecting: 'the console request was rejected',
  locked: 'the access token was rejected',
};

export interface MemberView {
  readonly id: string;
  /** `voter`, `replica`, `learner` (no vote yet) or `leaving` (its removal is in progress). */
  readonly role: string;
  readonly zone: string | null;
  /** The member's client address as HOST:PORT; empty while it is unknown. */
  readonly address: string;
  /** The latest status from this member, however old; null if it has never responded. */
  readonly report: NodeStatus | null;
  /**
   * `hidden`: the member runs, but the page cannot read its status, for example because it is connected
   * only to other nodes than the page's own. `unknown`: its first response is still pending.
   */
  readonly condition: 'responding' | 'hidden' | 'down' | 'unknown';
  /** When the member last responded, as a `performance.now()` time. Valid only if `report` is set. */
  readonly lastSeenAt: number;
}

interface PollState {
  /** When the request for `report` was sent and completed, by the wall-clock time. */
  requestTime?: NodeReport['requestTime'];
  /** Set while a node of another cluster responds at the member's address: the ID of that cluster. */
  otherClusterId?: string | undefined;
  address: string;
  report: NodeStatus | null;
  failure: PollFailure | null;
  /** The number of requests in a row without a response. */
  misses: number;
  /** When the page received `report`, as a `performance.now()` time. */
  lastSeenAt: number;
}

/** How long the page waits for all nodes to report a change of leader. It covers a second round of polls. */
export const LEADER_CHANGE_GRACE_MS = 1_500;

interface ReceivedStatus {
  readonly report: NodeStatus;
  readonly now: number;
  readonly requestTime: NodeReport['requestTime'];
}

export class ClusterTracker {
  readonly #polls = new Map<string, PollState>();
  /**
   * The ID of the home node, which served the page; null until that node has responded to a status request.
   */
  #home: string | null = null;
  /** The cluster that the page shows: that of the home node, or a recovered cluster of it. */
  #followed: Lineage = { clusterId: null, originalClusters: [] };
  #failure: PollFailure | null = null;
  /** The statuses of a new term that are not shown yet, by member. */
  #held: { readonly since: number; readonly statuses: Map<string, ReceivedStatus> } | null = null;
  readonly #usesLastAddresses: boolean;

  constructor({ usesLastAddresses = true } = {}) {
    this.#usesLastAddresses = usesLastAddresses;
  }

  get homeNodeId(): string | null {
    return this.#home;
  }

  /** Why the last status request to the node that served this page failed; null if it did not. */
  get failure(): PollFailure | null {
    return this.#home === null ? this.#failure : (this.#polls.get(this.#home)?.failure ?? null);
  }

  /** Whether the node that served the page rejects its access token, which may have been valid earlier. */
  get needsToken(): boolean {
    return this.failure === 'locked';
  }

  /** Records a status from the node that served the page, and thereby learns that node's ID. */
  recordHomeStatus(report: NodeStatus, now: number, requestTime?: NodeReport['requestTime']): void {
    this.#home = report.id;
    if (this.#followed.clusterId === null || compareLineage(this.#followed, report) === 'unrelated') {
      this.#followed = report;
    }
    this.#failure = null;
    this.recordStatus(report.id, report, now, requestTime);
  }

  /** Whether the status comes from another cluster than the one that the page shows. */
  isOtherCluster(report: NodeStatus): boolean {
    return compareLineage(this.#followed, report) !== 'same';
  }

  /** Switches to a recovered cluster, and forgets what the nodes of the replaced cluster have reported. */
  #follow(recoveredCluster: Lineage): void {
    this.#followed = recoveredCluster;
    this.#held = null;
    for (const contact of this.#polls.values()) contact.report = null;
  }

  recordStatus(id: string, report: NodeStatus, now: number, requestTime?: NodeReport['requestTime']): void {
    if (compareLineage(this.#followed, report) === 'recoveredCluster') this.#follow(report);
    if (this.isOtherCluster(report)) {
      return this.recordFailure(id, 'rejecting', report.clusterId ?? undefined);
    }
    // Another member may have taken over the address of a stopped one.
    if (report.id !== id) return this.recordFailure(id, 'unreachable');
    const received = { report, now, requestTime };
    this.#held?.statuses.delete(id);
    if (report.term > this.report.term && this.responding.includes(id)) {
      this.#held ??= { since: now, statuses: new Map() };
      this.#held.statuses.set(id, received);
    } else {
      this.#show(id, received);
    }
    if (!this.#isTransferInProgress(now)) this.#showHeld();
  }

  /**
   * Whether the leader that is shown still runs, and not all nodes have reported the next one yet. The nodes
   * are not polled at the same instant, and a mix of statuses from before and after a transfer would look
   * like a fault.
   */
  #isTransferInProgress(now: number): boolean {
    if (this.#held === null || now - this.#held.since >= LEADER_CHANGE_GRACE_MS) return false;
    const { leader } = this.report;
    const reports = [...this.#held.statuses.values()].map(({ report }) => report);
    if (leader === null || !reports.every((each) => each.id === leader || isConnectedTo(each, leader))) {
      return false;
    }
    // A node counts as catching up until it learns of the new leader's first commit.
    const inSync = reports.filter((each) => each.leader !== null && !each.isCatchingUp);
    return inSync.length < this.responding.length;
  }

  #showHeld(): void {
    for (const [id, received] of this.#held?.statuses ?? []) this.#show(id, received);
    this.#held = null;
  }

  #show(id: string, { report, now, requestTime }: ReceivedStatus): void {
    for (const member of report.members) this.#trackMemberAddress(member);
    const contact = this.#polls.get(id);
    if (contact === undefined) return;
    contact.lastSeenAt = now;
    contact.failure = null;
    contact.otherClusterId = undefined;
    contact.misses = 0;
    contact.report = report;
    contact.requestTime = requestTime;
  }

  /**
   * Records a failed status request. `id` is null if the request went to the node that served the page and
   * that node's ID is not known yet.
   */
  recordFailure(id: string | null, failure: PollFailure, otherClusterId?: string): void {
    if (id === null) {
      this.#failure = failure;
      return;
    }
    const contact = this.#polls.get(id);
    if (contact === undefined) return;
    this.#held?.statuses.delete(id);
    contact.failure = failure;
    contact.otherClusterId = otherClusterId;
    contact.misses += 1;
  }

  /**
   * The IDs and addresses of the nodes to poll. Excludes the node that served the page, which is polled at
   * the page's own URL.
   */
  get addresses(): ReadonlyMap<string, string> {
    const known = this.members.filter(({ id, address }) => address !== '' && id !== this.#home);
    return new Map(known.map(({ id, address }) => [id, address]));
  }

  /** The IDs of the members that respond. */
  get responding(): readonly string[] {
    return this.members.flatMap(({ id, condition }) => (condition === 'responding' ? id : []));
  }

  /** The current members, sorted by ID. */
  get members(): readonly MemberView[] {
    return this.#currentMembers
      .flatMap(({ id, role, zone }) => {
        const contact = this.#polls.get(id);
        return contact === undefined ? [] : [this.#buildMemberView({ id, role, zone }, contact)];
      })
      .toSorted((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
  }

  /** The input of `diagnose`: what the page knows about each current member. */
  get report(): ClusterReport {
    const nodes = this.members.map(({ id, address, report, condition }): NodeReport => {
      const { failure = null, requestTime, otherClusterId } = this.#polls.get(id) ?? {};
      const node = { id, client: address, requestTime, otherClusterId };
      if (condition === 'responding') return { ...node, status: report, error: null };
      if (condition === 'unknown') return { ...node, status: null, error: null };
      const error = failure === null ? 'its address is unknown' : ERRORS[failure];
      return { ...node, status: null, error, isRunning: isRejectionByNode(failure) };
    });
    // The node that served the page may be no member any more, and still report a fork.
    const homeNodeId = this.#home === null ? undefined : this.#polls.get(this.#home);
    const status = homeNodeId?.failure === null ? homeNodeId.report : null;
    if (status === null || nodes.some(({ id }) => id === status.id)) return buildClusterReport(nodes);
    return buildClusterReport([
      ...nodes,
      { id: status.id, client: homeNodeId?.address ?? '', status, error: null },
    ]);
  }

  /**
   * The member list that the responding nodes report. If no node responds, their last reports are used
   * instead.
   */
  get #currentMembers(): Readonly<NodeStatus['members']> {
    const recordStatus = [...this.#polls].filter(([, { report }]) => report !== null);
    const present = recordStatus.filter(([, { failure }]) => failure === null);
    const nodes = (present.length === 0 ? recordStatus : present).map(([id, { address, report }]) => ({
      id,
      client: address,
      status: report,
      error: null,
    }));
    return currentMembers(buildClusterReport(nodes));
  }

  #trackMemberAddress({ id, client, lastClient = client }: MemberStatus): void {
    const contact = this.#polls.get(id);
    // A page that is opened during a partition finds the other side only at its last known address.
    const address = this.#usesLastAddresses ? lastClient : client;
    if (contact === undefined) {
      this.#polls.set(id, { address, report: null, failure: null, misses: 0, lastSeenAt: 0 });
    } else if (client !== '') {
      contact.address = client;
    }
  }

  #buildMemberView(
    { id, role, zone }: Pick<MemberView, 'id' | 'role' | 'zone'>,
    { address, report, failure, misses, lastSeenAt, otherClusterId }: PollState,
  ): MemberView {
    const others = [...this.#polls].flatMap(([other, contact]) =>
      other !== id && contact.failure === null ? (contact.report ?? []) : [],
    );
    const isConnected = others.some((status) => isConnectedTo(status, id));
    const isRejected = others.some(({ rejectedPeers }) => rejectedPeers.some(({ peer }) => peer === id));
    return { id, role, zone, address, report, lastSeenAt, condition: conditionOf() };

    function conditionOf(): MemberView['condition'] {
      // After a single failed poll, treat the node as busy rather than down if other nodes are still
      // connected to it.
      const isBusy = misses === 1 && isConnected && otherClusterId === undefined;
      if ((failure === null || isBusy) && report !== null) return 'responding';
      if (failure === null && address !== '') return 'unknown';
      // A node that does not respond, or has no known address, counts as running if another node is in
      // contact with it.
      return isConnected || isRejected || isRejectionByNode(failure) ? 'hidden' : 'down';
    }
  }
}

function isRejectionByNode(failure: PollFailure | null): boolean {
  return failure === 'rejecting' || failure === 'locked';
}
