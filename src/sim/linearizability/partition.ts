/**
 * Splits a history into independent groups of keys, which can be checked separately. A history is linearizable if and
 * only if the history of each group is (Herlihy and Wing's locality theorem). Keys are in the same group if one
 * operation, such as a scan or a transaction, uses them together. Keys with the same lease are also in one group,
 * because the lease's expiry deletes them together.
 */
import { behind } from './history/fenced-lines.ts';
import type { ClientOperation, History } from './history/history.ts';
import { grantedBy, leasesOfPuts } from './lease-ends.ts';
import { NO_LEASE } from './history/history.ts';
import { notModelled } from './history/not-modelled.ts';
import { bytesText, keysInRange, lowerBound } from './history/text.ts';
import type { Bytes, Fence, KeyRange, Operation, Query, TxnOperation } from '../../kv/contract/operation.ts';

export interface Partition {
  /** The sorted keys of this partition. May be empty, for example for a scan of a range that contains no known key. */
  readonly keys: readonly string[];
  readonly leases: readonly bigint[];
  readonly operations: History;
}

/** The keys, ranges and leases that an operation uses. */
interface Footprint {
  readonly keys: readonly string[];
  readonly ranges: readonly { readonly start: string; readonly end: string }[];
  readonly leases: readonly bigint[];
}

const NOTHING: Footprint = { keys: [], ranges: [], leases: [] };

export function partition(history: History): Partition[] {
  const footprints = history.map(footprintOf);
  const keys = [...new Set(footprints.flatMap((footprint) => footprint.keys))].toSorted();
  const leases = [...new Set(footprints.flatMap((footprint) => footprint.leases))];
  const members = new Members(keys, leases);
  const groups = new Groups(keys.length + leases.length);
  const anchors = footprints.map((footprint) => tie(groups, members.of(footprint)));
  const found = new Map<number, Group>();
  const partitions: Partition[] = [];
  for (const [at, operation] of history.entries()) {
    const anchor = anchors[at] ?? null;
    if (anchor === null) partitions.push({ keys: [], leases: [], operations: [operation] });
    else groupOf(found, groups.find(anchor)).operations.push(operation);
  }
  for (const [at, key] of keys.entries()) groupOf(found, groups.find(at)).keys.push(key);
  for (const [at, lease] of leases.entries()) {
    groupOf(found, groups.find(keys.length + at)).leases.push(lease);
  }
  return [...partitions, ...found.values()];
}

interface Group {
  readonly keys: string[];
  readonly leases: bigint[];
  readonly operations: ClientOperation[];
}

function groupOf(groups: Map<number, Group>, name: number): Group {
  const known = groups.get(name);
  if (known !== undefined) return known;
  const group: Group = { keys: [], leases: [], operations: [] };
  groups.set(name, group);
  return group;
}

/** Numbers the keys and leases of a history for the union-find: first the sorted keys, then the leases. */
class Members {
  readonly #keys: readonly string[];
  readonly #leases: ReadonlyMap<bigint, number>;

  constructor(keys: readonly string[], leases: readonly bigint[]) {
    this.#keys = keys;
    this.#leases = new Map(leases.map((lease, at) => [lease, keys.length + at]));
  }

  of({ keys, ranges, leases }: Footprint): number[] {
    const places = keys.map((key) => lowerBound(this.#keys, key));
    for (const { start, end } of ranges) {
      const [from, to] = keysInRange(this.#keys, start, end);
      for (let place = from; place < to; place += 1) places.push(place);
    }
    return [...places, ...leases.flatMap((lease) => this.#leases.get(lease) ?? [])];
  }
}

/**
 * Merges the given keys and leases into one union-find group. `places` lists them by their union-find numbers. Returns
 * the first number, or null if the list is empty.
 */
function tie(groups: Groups, places: readonly number[]): number | null {
  const anchor = places[0] ?? null;
  for (const place of places) groups.join(anchor ?? place, place);
  return anchor;
}

function footprintOf(operation: ClientOperation): Footprint {
  if (operation.type === 'read') return queryFootprint(operation.query);
  const grant = grantedBy(operation);
  return grant === null ? writeFootprint(operation.operation) : { ...NOTHING, leases: [grant] };
}

function queryFootprint(query: Query): Footprint {
  if (query.type === 'get') return { ...NOTHING, keys: query.keys.map(bytesText) };
  if (query.type === 'txn') return txnFootprint(query);
  return query.type === 'scan' ? rangeFootprint(query.range) : NOTHING;
}

function writeFootprint(write: Operation): Footprint {
  switch (write.type) {
    case 'put':
    case 'increment': {
      const ranges = lineRanges(write.fence);
      return { ranges, keys: [bytesText(write.key)], leases: leasesOfPuts(write) };
    }
    case 'delete': {
      const { keys, ranges } = rangeFootprint(write.target);
      return { ...NOTHING, keys, ranges: [...ranges, ...lineRanges(write.fence)] };
    }
    case 'fenceSet': {
      const ranges = [prefixRange(write.prefix), prefixRange(write.line)];
      return { ...NOTHING, keys: [bytesText(write.prefix)], ranges };
    }
    case 'fenceRemove':
      return { ...NOTHING, keys: [bytesText(write.prefix)], ranges: [prefixRange(write.prefix)] };
    case 'compact':
      return NOTHING;
    case 'txn':
      return txnFootprint(write);
    case 'leaseGrant':
    case 'leaseRevoke':
      return { ...NOTHING, leases: write.id === NO_LEASE ? [] : [write.id] };
    case 'leaseRenew':
      return { ...NOTHING, leases: write.ids };
    case 'leaseExpire':
    case 'sessionOpen':
    case 'sessionRenew':
    case 'sessionClose':
    case 'sessionExpire':
    case 'resolve':
      return notModelled(write.type);
  }
}

type Range = Footprint['ranges'][number];

/**
 * Returns the key range of a lock's wait queue, given the fencing token that a write carries for that lock. The write's
 * result depends on this range, because the first key in the queue determines which token is valid.
 */
function lineRanges(fence: Fence | undefined): readonly Range[] {
  return fence === undefined ? [] : [prefixRange(fence.line)];
}

function prefixRange(prefix: Bytes): Range {
  const start = bytesText(prefix);
  return { start, end: behind(start) ?? '' };
}

/** Returns what a transaction may touch: the compared keys and both branches, since either branch may run. */
function txnFootprint(txn: TxnOperation): Footprint {
  const steps = [...txn.do, ...txn.otherwise].map((step) =>
    step.type === 'get' || step.type === 'scan' || step.type === 'past'
      ? queryFootprint(step)
      : writeFootprint(step),
  );
  const parts = [...txn.when.map(({ target }) => rangeFootprint(target)), ...steps];
  return {
    keys: parts.flatMap(({ keys }) => keys),
    ranges: parts.flatMap(({ ranges }) => ranges),
    leases: parts.flatMap(({ leases }) => leases),
  };
}

function rangeFootprint({ start, end }: KeyRange): Footprint {
  if (end === null) return { ...NOTHING, keys: [bytesText(start)] };
  return { ...NOTHING, ranges: [{ start: bytesText(start), end: bytesText(end) }] };
}

/** Union-find with path halving. */
class Groups {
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

  #up(member: number): number {
    return this.#parent[member] ?? member;
  }
}
