/**
 * Splits a history into independent groups of keys, which can be checked separately. A history is
 * linearizable if and only if the history of each group is (Herlihy and Wing's locality theorem). Keys are in
 * the same group if one operation, such as a scan or a transaction, uses them together, or if ranges that
 * contain them overlap. Keys with the same lease are also in one group, because the lease's expiry deletes
 * them together.
 */
import type { Bytes, Operation, Query } from '../../../src/kv/contract/operation-and-query-types.ts';
import { touchedKeysOf, touchedRangeOf } from '../../../src/ops/touched-keys.ts';
import { QUEUE_MODELS } from '../model/queues.ts';
import { SESSION_MODELS } from '../model/sessions.ts';
import type { KeySpan } from '../model/state.ts';
import { bytesToText, NO_LEASE, prefixSpan, toKeySpan } from '../model/state.ts';
import type { ClientOperation, History } from './history/history.ts';
import { throwNotModeled } from './history/not-modeled.ts';
import { attachedLeases, leaseGrantedBy } from './lease-ends.ts';

export interface Partition {
  /**
   * The sorted keys that the operations name singly. May be empty, for example for a scan of an unused range.
   */
  readonly keys: readonly string[];
  readonly leases: readonly bigint[];
  readonly operations: History;
}

export function partition(history: History): Partition[] {
  const groups = new UnionFind(history.length);
  const keys = new Map<string, number>();
  const leases = new Map<bigint, number>();
  const ranges: KeyUse[] = [];
  for (const [call, operation] of history.entries()) {
    for (const lease of leasesOf(operation)) groups.share(leases, lease, call);
    for (const { start, end } of spansOf(operation.type === 'read' ? operation.query : operation.operation)) {
      if (end === `${start}\0`) groups.share(keys, start, call);
      else ranges.push({ start, end, call });
    }
  }
  joinOverlapping(groups, [
    ...ranges,
    ...[...keys].map(([start, call]) => ({ start, end: `${start}\0`, call })),
  ]);
  const found = new Map<number, { keys: string[]; leases: bigint[]; operations: ClientOperation[] }>();
  const groupOf = (call: number) => {
    const name = groups.find(call);
    const group = found.get(name) ?? { keys: [], leases: [], operations: [] };
    found.set(name, group);
    return group;
  };
  for (const [call, operation] of history.entries()) groupOf(call).operations.push(operation);
  for (const [key, call] of keys) groupOf(call).keys.push(key);
  for (const [lease, call] of leases) groupOf(call).leases.push(lease);
  return [...found.values()].map((group) => ({ ...group, keys: group.keys.toSorted() }));
}

/** Keys that the operation with the index `call` uses. */
interface KeyUse extends KeySpan {
  readonly call: number;
}

function joinOverlapping(groups: UnionFind, used: readonly KeyUse[]): void {
  let furthest: KeyUse | null = null;
  for (const next of used.toSorted((a, b) => Number(a.start > b.start) - Number(a.start < b.start))) {
    if (furthest !== null && (furthest.end === null || next.start < furthest.end)) {
      groups.join(furthest.call, next.call);
    }
    if (furthest === null || (furthest.end !== null && (next.end === null || next.end > furthest.end))) {
      furthest = next;
    }
  }
}

/** Returns the keys on which the result of a request may depend. */
function spansOf(request: Operation | Query): readonly KeySpan[] {
  if (request.type === 'fenceSet') return [spanOfPrefix(request.prefix), spanOfPrefix(request.waitQueue)];
  if (request.type === 'fenceRemove') return [spanOfPrefix(request.prefix)];
  if (request.type === 'leaseExpire' || request.type in QUEUE_MODELS || request.type in SESSION_MODELS) {
    return throwNotModeled(request.type);
  }
  return touchedKeysOf(request).map((touch) =>
    touch.isPrefix === true ? spanOfPrefix(touch.key) : toKeySpan(touchedRangeOf(touch)),
  );
}

function spanOfPrefix(prefix: Bytes): KeySpan {
  return prefixSpan(bytesToText(prefix));
}

function leasesOf(call: ClientOperation): readonly bigint[] {
  if (call.type === 'read') return [];
  const { operation } = call;
  if (operation.type === 'leaseRenew') return operation.ids;
  if (operation.type !== 'leaseGrant' && operation.type !== 'leaseRevoke') return attachedLeases(operation);
  const id = leaseGrantedBy(call) ?? operation.id;
  return id === NO_LEASE ? [] : [id];
}

/** Groups of operations, each given by its index in the history. A union-find with path halving. */
class UnionFind {
  readonly #parent: Int32Array;

  constructor(count: number) {
    this.#parent = Int32Array.from({ length: count }, (_, member) => member);
  }

  find(member: number): number {
    let at = member;
    while (this.#up(at) !== at) {
      this.#parent[at] = this.#up(this.#up(at));
      at = this.#up(at);
    }
    return at;
  }

  join(a: number, b: number): void {
    this.#parent[this.find(b)] = this.find(a);
  }

  /**
   * Joins `member` with the first member that used `thing`. `firstUsers` remembers that member for each
   * thing.
   */
  share<Thing>(firstUsers: Map<Thing, number>, thing: Thing, member: number): void {
    const first = firstUsers.get(thing);
    if (first === undefined) firstUsers.set(thing, member);
    else this.join(first, member);
  }

  #up(member: number): number {
    return this.#parent[member] ?? member;
  }
}
