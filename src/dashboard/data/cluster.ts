/** Keeps the latest status of each member, from which `src/health` derives the findings that the page shows. */
import { clusterReportOf, membersIn, NO_ANSWER } from '../../health/report.ts';
import type { ClusterReport, NodeReport } from '../../health/report.ts';
import { isLinked, type KnownStatus } from '../../health/status.ts';

/**
 * Why the page has no status from a node. `silent`: the connection fails. `late`: the node does not respond in time.
 * `refusing`: the node responds, but refuses the page's request. `locked`: the node requires a valid access token.
 */
export type Silence = 'silent' | 'late' | 'refusing' | 'locked';

const ERRORS: Readonly<Record<Silence, string>> = {
  silent: 'the browser cannot connect',
  late: NO_ANSWER,
  refusing: 'the request of this page is rejected',
  locked: 'the access token is rejected',
};

export interface Member {
  readonly id: string;
  /** `voter`, `learner` (no vote yet) or `leaving` (its removal is in progress). */
  readonly role: string;
  /** The member's client address as HOST:PORT; empty while it is unknown. */
  readonly address: string;
  /** The latest status from this member, however old; null if it has never answered. */
  readonly report: KnownStatus | null;
  /**
   * `hidden`: the member runs, but the page cannot read its status, for example because the browser cannot resolve its
   * host name. `unknown`: its first answer is still pending.
   */
  readonly condition: 'answers' | 'hidden' | 'down' | 'unknown';
  /** When the member last started or stopped responding to the page, as a `performance.now()` time. */
  readonly since: number;
  /**
   * The number of committed entries that the member has not applied. Entries committed within the last `ON_THE_WAY_MS`
   * are not counted. To hide short spikes, this is the smaller of the values from the member's last two reports.
   */
  readonly behind: number;
}

interface Contact {
  /** When the request for `report` was sent and answered, by the time of day. */
  asked?: NodeReport['asked'];
  /** Set while a node of another cluster answers at the member's address: the id of that cluster. */
  otherClusterId?: string | undefined;
  address: string;
  report: KnownStatus | null;
  silence: Silence | null;
  /** The number of requests in a row without an answer. */
  misses: number;
  lacked: number;
  behind: number;
  /** When the node last started or stopped responding to the page, as a `performance.now()` time. */
  since: number;
}

/**
 * Entries that were committed less than this long ago do not count towards a node's lag, because replication takes time
 * and the nodes are not polled at the same instant.
 */
const ON_THE_WAY_MS = 500;
const COMMITS_KEPT = 16;

export class Cluster {
  readonly #contacts = new Map<string, Contact>();
  readonly #commits: { readonly at: number; readonly index: number }[] = [];
  /** The id of the home node, which served the page; null until that node has answered a status request. */
  #home: string | null = null;
  /** The cluster id of the home node; null while it has none. */
  #clusterId: string | null = null;
  #silence: Silence | null = null;

  get home(): string | null {
    return this.#home;
  }

  /** Why the last status request to the node that served this page failed; null if it did not. */
  get silence(): Silence | null {
    return this.#home === null ? this.#silence : (this.#contacts.get(this.#home)?.silence ?? null);
  }

  /** Whether the node that served the page refuses its access token, which may have been valid earlier. */
  get needsToken(): boolean {
    return this.silence === 'locked';
  }

  /** Records a status from the node that served the page, and thereby learns that node's id. */
  heardHome(report: KnownStatus, now: number, asked?: NodeReport['asked']): void {
    this.#home = report.id;
    this.#clusterId = report.clusterId;
    this.#silence = null;
    this.heard(report.id, report, now, asked);
  }

  /** Whether the status comes from another cluster than that of the home node. */
  isForeign({ clusterId }: KnownStatus): boolean {
    return clusterId !== null && this.#clusterId !== null && clusterId !== this.#clusterId;
  }

  heard(id: string, report: KnownStatus, now: number, asked?: NodeReport['asked']): void {
    if (this.isForeign(report)) return this.missed(id, 'refusing', now, report.clusterId ?? undefined);
    for (const member of report.members) this.#learn(member.id, member.client, now);
    const contact = this.#contacts.get(id);
    if (contact === undefined) return;
    if (contact.silence !== null || contact.report === null) contact.since = now;
    contact.silence = null;
    contact.otherClusterId = undefined;
    contact.misses = 0;
    contact.report = report;
    contact.asked = asked;
    const lacks = Math.max(0, this.#committedBefore(now - ON_THE_WAY_MS) - report.appliedIndex);
    contact.behind = Math.min(lacks, contact.lacked);
    contact.lacked = lacks;
    this.#commits.push({ at: now, index: report.commitIndex });
    if (this.#commits.length > COMMITS_KEPT) this.#commits.shift();
  }

  /**
   * Records a failed status request. `id` is null if the request went to the node that served the page and that node's
   * id is not known yet.
   */
  missed(id: string | null, silence: Silence, now: number, otherClusterId?: string): void {
    if (id === null) {
      this.#silence = silence;
      return;
    }
    const contact = this.#contacts.get(id);
    if (contact === undefined) return;
    if (contact.silence === null) contact.since = now;
    contact.silence = silence;
    contact.otherClusterId = otherClusterId;
    contact.misses += 1;
  }

  /**
   * The ids and addresses of the nodes to poll. Excludes the node that served the page, which is polled at the page's
   * own URL.
   */
  get addresses(): ReadonlyMap<string, string> {
    const known = this.members.filter(({ id, address }) => address !== '' && id !== this.#home);
    return new Map(known.map(({ id, address }) => [id, address]));
  }

  /** The current members, sorted by id. */
  get members(): readonly Member[] {
    return this.#inForce
      .flatMap(({ id, role }) => {
        const contact = this.#contacts.get(id);
        return contact === undefined ? [] : [this.#member(id, role, contact)];
      })
      .toSorted((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
  }

  /** The input of `diagnose`: what the page knows about each current member. */
  get report(): ClusterReport {
    const nodes = this.members.map(({ id, address, report, condition }): NodeReport => {
      const { silence = null, asked, otherClusterId } = this.#contacts.get(id) ?? {};
      const node = { id, client: address, asked, otherClusterId };
      if (condition === 'answers') return { ...node, status: report, error: null };
      if (condition === 'unknown') return { ...node, status: null, error: null };
      const error = silence === null ? 'its address is unknown' : ERRORS[silence];
      return { ...node, status: null, error, isRunning: isResponse(silence) };
    });
    // The node that served the page may be no member any more, and still report a fork.
    const home = this.#home === null ? undefined : this.#contacts.get(this.#home);
    const status = home?.silence === null ? home.report : null;
    if (status === null || nodes.some(({ id }) => id === status.id)) return clusterReportOf(nodes);
    return clusterReportOf([...nodes, { id: status.id, client: home?.address ?? '', status, error: null }]);
  }

  /** The member list that the responding nodes report. If no node responds, their last reports are used instead. */
  get #inForce(): Readonly<KnownStatus['members']> {
    const heard = [...this.#contacts].filter(([, { report }]) => report !== null);
    const present = heard.filter(([, { silence }]) => silence === null);
    const nodes = (present.length === 0 ? heard : present).map(([id, { address, report }]) => ({
      id,
      client: address,
      status: report,
      error: null,
    }));
    return membersIn(clusterReportOf(nodes));
  }

  #learn(id: string, client: string, now: number): void {
    const contact = this.#contacts.get(id);
    if (contact === undefined)
      this.#contacts.set(id, {
        address: client,
        report: null,
        silence: null,
        misses: 0,
        lacked: 0,
        behind: 0,
        since: now,
      });
    else if (client !== '') contact.address = client;
  }

  #member(
    id: string,
    role: string,
    { address, report, silence, misses, since, behind, otherClusterId }: Contact,
  ): Member {
    const others = [...this.#contacts].flatMap(([other, contact]) =>
      other !== id && contact.silence === null ? (contact.report ?? []) : [],
    );
    const isConnected = others.some((status) => isLinked(status, id));
    const isRejected = others.some(({ rejectedPeers }) => rejectedPeers.some(({ peer }) => peer === id));
    return { id, role, address, report, since, behind, condition: conditionOf() };

    function conditionOf(): Member['condition'] {
      // After a single failed poll, treat the node as busy rather than down if other nodes are still connected to it.
      const isBusy = misses === 1 && isConnected && otherClusterId === undefined;
      if ((silence === null || isBusy) && report !== null) return 'answers';
      if (silence === null && address !== '') return 'unknown';
      // A node that does not respond, or has no known address, counts as running if another node is in contact with it.
      return isConnected || isRejected || isResponse(silence) ? 'hidden' : 'down';
    }
  }

  #committedBefore(time: number): number {
    return this.#commits.reduce((most, { at, index }) => (at <= time ? Math.max(most, index) : most), 0);
  }
}

function isResponse(silence: Silence | null): boolean {
  return silence === 'refusing' || silence === 'locked';
}
