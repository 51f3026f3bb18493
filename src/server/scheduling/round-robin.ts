/**
 * Deficit round robin by principal (Shreedhar and Varghese 1995). In each round a principal gets a quantum
 * times its weight, however many flows (connections, watches) it has. Its flows share that credit in
 * rotation.
 *
 * Work is charged after it has run, because its cost is often unknown before. A principal that has overdrawn
 * its credit is skipped until later rounds have repaid the debt. With a quantum of 500:
 *
 *   a: one flow, 2,000 each time       a       a
 *   b: three flows, 500 each time       b b b b b b b b
 *
 * *Urgent* flows form a second rotation within their principal, like the new flows of fq_codel (RFC 8290).
 * They go first, but get only half of the principal's credit, so that they cannot starve its other flows.
 *
 * Every operation takes constant time, amortized over the cost that is charged.
 */
interface PrincipalFlows<Principal, Flow> {
  readonly principal: Principal;
  /** The quantum times the principal's weight. */
  readonly share: number;
  /** Zero or less while the principal is in debt. */
  credit: number;
  readonly urgent: LinkedSet<Flow>;
  readonly others: LinkedSet<Flow>;
  /** How much more the urgent flows have been charged than the others, while both kinds were waiting. */
  urgentLead: number;
}

export class RoundRobin<Principal, Flow> {
  readonly #quantum: number;
  readonly #groups = new Map<Principal, PrincipalFlows<Principal, Flow>>();
  /**
   * The groups that are not suspended, the next one first. A group without flows stays until its debt is
   * repaid.
   */
  #rotation = new LinkedSet<PrincipalFlows<Principal, Flow>>();
  #suspended: PrincipalFlows<Principal, Flow>[] = [];
  #size = 0;

  constructor(quantum: number) {
    this.#quantum = quantum;
  }

  /** The number of flows. */
  get size(): number {
    return this.#size;
  }

  hasFlows(principal: Principal): boolean {
    const group = this.#groups.get(principal);
    return group !== undefined && !isEmpty(group);
  }

  /** Adds a flow behind the other flows of its principal. Does nothing if the flow is there already. */
  add(principal: Principal, weight: number, flow: Flow, kind: 'urgent' | 'others' = 'others'): void {
    let group = this.#groups.get(principal);
    if (group === undefined) {
      const share = this.#quantum * weight;
      group = {
        principal,
        share,
        credit: share,
        urgent: new LinkedSet(),
        others: new LinkedSet(),
        urgentLead: 0,
      };
      this.#groups.set(principal, group);
      this.#rotation.push(group);
    }
    if (group.urgent.has(flow) || group.others.has(flow)) return;
    group[kind].push(flow);
    this.#size += 1;
  }

  /**
   * Moves a flow behind the other flows of its principal, and ends its urgency. Does nothing if it was
   * deleted.
   */
  rotate(principal: Principal, flow: Flow): void {
    const group = this.#groups.get(principal);
    if (group !== undefined && (group.urgent.delete(flow) || group.others.has(flow))) group.others.push(flow);
  }

  delete(principal: Principal, flow: Flow): void {
    const group = this.#groups.get(principal);
    if (group === undefined || !(group.urgent.delete(flow) || group.others.delete(flow))) return;
    this.#size -= 1;
    // A debt is owed to the principals that wait, so it ends when the last flow does.
    if (this.#size === 0) this.clear();
    else if (isEmpty(group) && group.credit > 0) this.#drop(group);
  }

  clear(): void {
    this.#groups.clear();
    this.#rotation = new LinkedSet();
    this.#suspended = [];
    this.#size = 0;
  }

  /**
   * Returns the flow to serve next, without removing it. The user must then call `charge`, and `rotate` or
   * `delete`.
   */
  next(): Flow | undefined {
    for (let group = this.#rotation.first; group !== undefined; group = this.#rotation.first) {
      if (group.credit <= 0) this.#refillCreditAndRotate(group);
      else if (isEmpty(group)) this.#drop(group);
      else return this.#flowsToServe(group).first;
    }
    return undefined;
  }

  /**
   * Deducts the cost of work from the principal's credit. Does nothing for a principal that is not waiting.
   */
  charge(principal: Principal, cost: number): void {
    const group = this.#groups.get(principal);
    if (group === undefined) return;
    if (group.urgent.size === 0 || group.others.size === 0) group.urgentLead = 0;
    else group.urgentLead += this.#flowsToServe(group) === group.urgent ? cost : -cost;
    group.credit -= cost;
    if (group.credit <= 0 && this.#rotation.first === group) this.#refillCreditAndRotate(group);
  }

  /** Makes `next` skip the principal until `resumeAll` is called. */
  suspend(principal: Principal): void {
    const group = this.#groups.get(principal);
    if (group !== undefined && this.#rotation.delete(group)) this.#suspended.push(group);
  }

  resumeAll(): void {
    for (const group of this.#suspended.splice(0)) {
      if (this.#groups.get(group.principal) === group) this.#rotation.push(group);
    }
  }

  /**
   * Returns the flows of all principals that are not suspended, by principal in the order of the rotation.
   */
  flows(): Flow[] {
    return [...this.#rotation].flatMap(({ urgent, others }) => [...urgent, ...others]);
  }

  #flowsToServe({ urgent, others, urgentLead }: PrincipalFlows<Principal, Flow>): LinkedSet<Flow> {
    return others.size === 0 || (urgent.size > 0 && urgentLead < this.#quantum) ? urgent : others;
  }

  #refillCreditAndRotate(group: PrincipalFlows<Principal, Flow>): void {
    group.credit += group.share;
    this.#rotation.push(group);
  }

  #drop(group: PrincipalFlows<Principal, Flow>): void {
    this.#groups.delete(group.principal);
    this.#rotation.delete(group);
  }
}

function isEmpty({ urgent, others }: PrincipalFlows<unknown, unknown>): boolean {
  return urgent.size + others.size === 0;
}

interface LinkedSetNode<T> {
  readonly item: T;
  before: LinkedSetNode<T> | null;
  after: LinkedSetNode<T> | null;
}

/**
 * An ordered set as a linked list. A `Set` is slow here: to find its first item, V8 walks past all deleted
 * ones.
 */
class LinkedSet<T> {
  readonly #links = new Map<T, LinkedSetNode<T>>();
  #first: LinkedSetNode<T> | null = null;
  #last: LinkedSetNode<T> | null = null;

  get size(): number {
    return this.#links.size;
  }

  get first(): T | undefined {
    return this.#first?.item;
  }

  has(item: T): boolean {
    return this.#links.has(item);
  }

  /** Adds the item at the end, or moves it there. */
  push(item: T): void {
    const known = this.#links.get(item);
    const link = known ?? { item, before: null, after: null };
    if (known === undefined) this.#links.set(item, link);
    else this.#unlink(known);
    link.before = this.#last;
    link.after = null;
    if (this.#last === null) this.#first = link;
    else this.#last.after = link;
    this.#last = link;
  }

  delete(item: T): boolean {
    const link = this.#links.get(item);
    if (link !== undefined) this.#unlink(link);
    return this.#links.delete(item);
  }

  #unlink({ before, after }: LinkedSetNode<T>): void {
    if (before === null) this.#first = after;
    else before.after = after;
    if (after === null) this.#last = before;
    else after.before = before;
  }

  *[Symbol.iterator](): Generator<T> {
    for (let link = this.#first; link !== null; link = link.after) yield link.item;
  }
}
