/**
 * Combines the status reports of all nodes into one view of the cluster. A node that the page cannot reach is not
 * necessarily down: the browser may be unable to resolve its host name. Such a node counts as running if other nodes
 * report a connection to it.
 */
import { isLinked, type MemberReport, type NodeReport } from './node-report.ts';

/**
 * Why the page has no status from a node. `silent`: the node does not respond. `refusing`: the node responds, but
 * refuses the page's request. `locked`: the node requires a valid access token.
 */
export type Silence = 'silent' | 'refusing' | 'locked';

export interface Member extends Pick<MemberReport, 'role'> {
  readonly id: string;
  /** The member's client address as HOST:PORT; empty while it is unknown. */
  readonly address: string;
  /** The latest status from this member, however old; null if it has never answered. */
  readonly report: NodeReport | null;
  /** `hidden`: the member runs, but the page cannot read its status. `unknown`: its first answer is still pending. */
  readonly condition: 'answers' | 'hidden' | 'down' | 'unknown';
  /** When the member last started or stopped responding to the page, as a `performance.now()` time. */
  readonly since: number;
  /** The ids of the nodes that report a connection to this member. Only nodes that respond to the page are included. */
  readonly linkedBy: readonly string[];
  /**
   * The number of committed entries that the member has not applied. Entries committed within the last `ON_THE_WAY_MS`
   * are not counted. To hide short spikes, this is the smaller of the values from the member's last two reports.
   */
  readonly behind: number;
  /** Set while a node of another cluster answers at the member's address: the id of that cluster. */
  readonly otherClusterId?: string | undefined;
}

interface Contact {
  otherClusterId?: string | undefined;
  address: string;
  report: NodeReport | null;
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
  /** The cluster id of the home node; empty while it has none. */
  #clusterId = '';
  #silence: Silence | null = null;

  get home(): string | null {
    return this.#home;
  }

  /**
   * Why the last status request to the node that served this page failed. It is set only until that node answers for
   * the first time, and explains why the dashboard is still empty. Null if no request has failed.
   */
  get silence(): Silence | null {
    return this.#silence;
  }

  /** Whether the node that served the page refuses its access token, which may have been valid earlier. */
  get needsToken(): boolean {
    const silence = this.#home === null ? this.#silence : this.#contacts.get(this.#home)?.silence;
    return silence === 'locked';
  }

  /** Records a status from the node that served the page, and thereby learns that node's id. */
  heardHome(report: NodeReport, now: number): void {
    this.#home = report.id;
    this.#clusterId = report.clusterId;
    this.#silence = null;
    this.heard(report.id, report, now);
  }

  /** Whether the status comes from another cluster than that of the home node. */
  isForeign({ clusterId }: NodeReport): boolean {
    return clusterId !== '' && this.#clusterId !== '' && clusterId !== this.#clusterId;
  }

  heard(id: string, report: NodeReport, now: number): void {
    if (this.isForeign(report)) return this.missed(id, 'silent', now, report.clusterId);
    for (const member of report.members) this.#learn(member.id, member.client, now);
    const contact = this.#contacts.get(id);
    if (contact === undefined) return;
    if (contact.silence !== null || contact.report === null) contact.since = now;
    contact.silence = null;
    contact.otherClusterId = undefined;
    contact.misses = 0;
    contact.report = report;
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

  /**
   * The member list of the responding node with the highest applied index. If no node responds, the last reports of all
   * nodes are used instead.
   */
  get #inForce(): readonly MemberReport[] {
    const heard = [...this.#contacts.values()].filter(({ report }) => report !== null);
    const present = heard.filter(({ silence }) => silence === null);
    const reports = (present.length === 0 ? heard : present).flatMap(({ report }) => report ?? []);
    return reports.toSorted((a, b) => b.appliedIndex - a.appliedIndex)[0]?.members ?? [];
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
    const linkedBy = [...this.#contacts].flatMap(([other, contact]) =>
      other !== id && contact.silence === null && isLinked(contact.report, id) ? [other] : [],
    );
    return { id, role, address, report, since, behind, linkedBy, otherClusterId, condition: conditionOf() };

    function conditionOf(): Member['condition'] {
      // After a single failed poll, treat the node as busy rather than down if other nodes are still connected to it.
      const isBusy = misses === 1 && linkedBy.length > 0;
      if ((silence === null || isBusy) && report !== null) return 'answers';
      if (silence === null && address !== '') return 'unknown';
      // A node that does not respond, or has no known address, counts as running if another node is connected to it.
      const isSilent = silence === 'silent' || silence === null;
      return linkedBy.length > 0 || !isSilent ? 'hidden' : 'down';
    }
  }

  #committedBefore(time: number): number {
    return this.#commits.reduce((most, { at, index }) => (at <= time ? Math.max(most, index) : most), 0);
  }
}
