/**
 * Combines what each node reports about itself and the others. A node that the page cannot reach is not necessarily
 * down: the browser may not know its name. Then the other nodes' connections show whether it runs.
 */
import { isLinked, type MemberReport, type NodeReport } from './node-report.ts';

/**
 * Why the page has no status from a node. `silent`: no response. `refusing`: the node runs but does not allow this
 * page. `locked`: the node needs another access token.
 */
export type Silence = 'silent' | 'refusing' | 'locked';

export interface Member extends Pick<MemberReport, 'role'> {
  readonly id: string;
  /** HOST:PORT for clients; empty while it is unknown. */
  readonly address: string;
  /** The latest status from this member, however old; null if it has never answered. */
  readonly report: NodeReport | null;
  /** `hidden`: the member runs, but the page cannot read its status. `unknown`: its first answer is still pending. */
  readonly condition: 'answers' | 'hidden' | 'down' | 'unknown';
  /** When the member last began or stopped answering, by the page's clock. */
  readonly since: number;
  /** The ids of the answering nodes that are connected to this member. */
  readonly linkedBy: readonly string[];
  /**
   * How many committed entries the member had not applied in both of its last two reports. Entries that were committed
   * within `ON_THE_WAY_MS` do not count.
   */
  readonly behind: number;
}

interface Contact {
  address: string;
  report: NodeReport | null;
  silence: Silence | null;
  /** The number of requests in a row without an answer. */
  misses: number;
  lacked: number;
  behind: number;
  /** When the node last began or stopped answering, by the page's clock. */
  since: number;
}

/**
 * Entries committed within this time do not count as lag: replication takes a moment, and polls are not simultaneous.
 */
const ON_THE_WAY_MS = 500;
const COMMITS_KEPT = 16;

export class Cluster {
  readonly #contacts = new Map<string, Contact>();
  readonly #commits: { readonly at: number; readonly index: number }[] = [];
  /** The node that served the page; null until it has answered. */
  #home: string | null = null;
  #silence: Silence | null = null;

  get home(): string | null {
    return this.#home;
  }

  /**
   * Why the node that served the page has not given a first status; null if it has, or if no request has failed yet.
   */
  get silence(): Silence | null {
    return this.#silence;
  }

  /** Records a status from the node that served the page, and thereby learns that node's id. */
  heardHome(report: NodeReport, now: number): void {
    this.#home = report.id;
    this.#silence = null;
    this.heard(report.id, report, now);
  }

  heard(id: string, report: NodeReport, now: number): void {
    for (const member of report.members) this.#learn(member.id, member.client, now);
    const contact = this.#contacts.get(id);
    if (contact === undefined) return;
    if (contact.silence !== null || contact.report === null) contact.since = now;
    contact.silence = null;
    contact.misses = 0;
    contact.report = report;
    const lacks = Math.max(0, this.#committedBefore(now - ON_THE_WAY_MS) - report.appliedIndex);
    contact.behind = Math.min(lacks, contact.lacked);
    contact.lacked = lacks;
    this.#commits.push({ at: now, index: report.commitIndex });
    if (this.#commits.length > COMMITS_KEPT) this.#commits.shift();
  }

  /** Records a failed status request. `id` is null for the node that served the page, until its id is known. */
  missed(id: string | null, silence: Silence, now: number): void {
    if (id === null) {
      this.#silence = silence;
      return;
    }
    const contact = this.#contacts.get(id);
    if (contact === undefined) return;
    if (contact.silence === null) contact.since = now;
    contact.silence = silence;
    contact.misses += 1;
  }

  /**
   * The ids and addresses of the other nodes to poll. The node that served the page is polled at the page's own URL.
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

  /** The members according to the node that has applied most entries. If no node answers, the last known ones. */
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

  #member(id: string, role: string, { address, report, silence, misses, since, behind }: Contact): Member {
    const linkedBy = [...this.#contacts].flatMap(([other, contact]) =>
      other !== id && contact.silence === null && isLinked(contact.report, id) ? [other] : [],
    );
    return { id, role, address, report, since, behind, linkedBy, condition: conditionOf() };

    function conditionOf(): Member['condition'] {
      // One missed answer counts as a busy node, not as a failure, if other nodes are still connected to it.
      const isBusy = misses === 1 && linkedBy.length > 0;
      if ((silence === null || isBusy) && report !== null) return 'answers';
      if (silence === null && address !== '') return 'unknown';
      // If the node is silent or has no known address, the other nodes' connections to it decide whether it runs.
      const isSilent = silence === 'silent' || silence === null;
      return linkedBy.length > 0 || !isSilent ? 'hidden' : 'down';
    }
  }

  #committedBefore(time: number): number {
    return this.#commits.reduce((most, { at, index }) => (at <= time ? Math.max(most, index) : most), 0);
  }
}
