/**
 * Limits the memory for the watches of all clients. A limit on the number of watches would not be enough,
 * because the keys of a watched range may be long.
 */
import type { KeyRange } from '../../../kv/contract/operation-and-query-types.ts';
import type { RequestRejection } from '../../access/authorization/rejections.ts';
import { maxWatchBytes } from '../../config/memory-limits.ts';
import type { NodeLimits } from '../../config/settings.ts';
import type { ConnectionId } from '../../contract/loop-types.ts';
import { type BudgetAccount, MemoryBudget } from '../../scheduling/memory-budget.ts';
import type { RequestOrigin } from '../requests/request-table.ts';

/** The estimated memory of one watch, without the keys of its range. */
const WATCH_BYTES = 1_400;
/**
 * How many copies of a watch's range are in memory: one in the range index, and one in the map key that
 * groups equal watches (`groupKey`).
 */
const RANGE_COPIES = 2;
/**
 * The average size allowed for the start key plus the end key of a watch. Only the total per connection is
 * checked: it may be this many bytes times `maxWatchesPerConnection`.
 */
const RANGE_BYTES_ON_AVERAGE = 1024;
/** One principal may hold three times the watch memory that is free, so three quarters if it is alone. */
const FREE_MEMORY_MULTIPLE = 3;

interface ConnectionUsage {
  readonly account: BudgetAccount;
  rangeBytes: number;
  watches: number;
}

export class WatchMemory {
  readonly #limits: NodeLimits;
  readonly #connections = new Map<ConnectionId, ConnectionUsage>();
  readonly #budget: MemoryBudget;

  constructor(limits: NodeLimits) {
    this.#limits = limits;
    this.#budget = new MemoryBudget(FREE_MEMORY_MULTIPLE, limits.principalWeights);
  }

  /** Returns the error if another watch on `range` would exceed a memory limit, or null if it fits. */
  rejectionOf({ connection, principal }: RequestOrigin, range: KeyRange): RequestRejection | null {
    const rangeBytes = rangeBytesOf(range);
    const maxOwn = this.#limits.maxWatchesPerConnection * RANGE_BYTES_ON_AVERAGE;
    if ((this.#connections.get(connection)?.rangeBytes ?? 0) + rangeBytes > maxOwn) {
      return overloadedRejection(
        `watch range keys on this connection have reached the limit of ${maxOwn} bytes`,
      );
    }
    const maxAll = maxWatchBytes(this.#limits);
    const exceeded = this.#budget.exceededLimit(principal, watchMemoryBytes(rangeBytes), maxAll);
    if (exceeded === null) return null;
    if (exceeded === 'share') {
      return overloadedRejection(`watches from ${principal} have reached the per-principal memory limit`);
    }
    return overloadedRejection(`watches have reached this node's memory limit of ${maxAll} bytes`);
  }

  add({ connection, principal }: RequestOrigin, range: KeyRange): void {
    const own = this.#connections.getOrInsertComputed(connection, () => ({
      account: this.#budget.open(principal),
      rangeBytes: 0,
      watches: 0,
    }));
    own.rangeBytes += rangeBytesOf(range);
    own.watches += 1;
    this.#budget.reserve(own.account, watchMemoryBytes(rangeBytesOf(range)));
  }

  /** Releases the memory counted for a watch. `rangeBytes` is the size of its range when it was added. */
  remove(connection: ConnectionId, rangeBytes: number): void {
    const own = this.#connections.get(connection);
    if (own === undefined) return;
    own.rangeBytes -= rangeBytes;
    own.watches -= 1;
    this.#budget.reserve(own.account, -watchMemoryBytes(rangeBytes));
    if (own.watches > 0) return;
    this.#connections.delete(connection);
    this.#budget.close(own.account);
  }
}

function overloadedRejection(message: string): RequestRejection {
  return { code: 'OVERLOADED', message: `${message}; try another node, or raise clientMemoryBytes` };
}

export function rangeBytesOf({ start, end }: KeyRange): number {
  return start.length + (end?.length ?? 0);
}

function watchMemoryBytes(rangeBytes: number): number {
  return WATCH_BYTES + RANGE_COPIES * rangeBytes;
}
