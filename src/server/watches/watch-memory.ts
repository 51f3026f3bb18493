/**
 * Limits the memory for the watches of all clients. A limit on the number of watches would not be enough, because the
 * keys of a watched range may be long.
 */
import type { KeyRange } from '../../kv/contract/operation.ts';
import type { ConnectionId } from '../contract/loop-io.ts';
import type { Sender } from '../contract/requests.ts';
import { watchBytesMax } from '../config/memory.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { Refusal } from '../authorization/request-checks.ts';
import { type Account, Budget } from '../scheduling/budget.ts';

/** The estimated memory of one watch, without the keys of its range. */
const WATCH_BYTES = 1_400;
/**
 * How many copies of a watch's range are in memory: one in the range index, and one in the map key that groups equal
 * watches (`topicName`).
 */
const COPIES = 2;
/**
 * The average size allowed for the start key plus the end key of a watch. Only the total per connection is checked: it
 * may be this many bytes times `watchesPerConnectionMax`.
 */
const RANGE_BYTES_ON_AVERAGE = 1024;
/** One principal may hold three times the watch memory that is free, so three quarters if it is alone. */
const TIMES_FREE = 3;

interface Connection {
  readonly account: Account;
  rangeBytes: number;
  watches: number;
}

export class WatchMemory {
  readonly #limits: NodeLimits;
  readonly #connections = new Map<ConnectionId, Connection>();
  readonly #budget: Budget;

  constructor(limits: NodeLimits) {
    this.#limits = limits;
    this.#budget = new Budget(TIMES_FREE, limits.callerWeights);
  }

  /** Returns the error if another watch on `range` would exceed a memory limit, or null if it fits. */
  refusalOf({ connection, caller }: Sender, range: KeyRange): Refusal | null {
    const rangeBytes = rangeBytesOf(range);
    const ownMax = this.#limits.watchesPerConnectionMax * RANGE_BYTES_ON_AVERAGE;
    if ((this.#connections.get(connection)?.rangeBytes ?? 0) + rangeBytes > ownMax) {
      return full(`the keys in the watched ranges of this connection have ${ownMax} bytes, its limit`);
    }
    const allMax = watchBytesMax(this.#limits);
    const exceeded = this.#budget.exceeded(caller, heldBytes(rangeBytes), allMax);
    if (exceeded === null) return null;
    if (exceeded === 'share')
      return full(`the watches of ${caller} fill the memory that this node has for one caller`);
    return full(`the watches of all clients use ${allMax} bytes of memory, the limit of this node`);
  }

  add({ connection, caller }: Sender, range: KeyRange): void {
    const own = this.#connections.get(connection) ?? {
      account: this.#budget.open(caller),
      rangeBytes: 0,
      watches: 0,
    };
    this.#connections.set(connection, own);
    own.rangeBytes += rangeBytesOf(range);
    own.watches += 1;
    this.#budget.reserve(own.account, heldBytes(rangeBytesOf(range)));
  }

  /** Releases the memory counted for a watch. `rangeBytes` is the size of its range when it was added. */
  remove(connection: ConnectionId, rangeBytes: number): void {
    const own = this.#connections.get(connection);
    if (own === undefined) return;
    own.rangeBytes -= rangeBytes;
    own.watches -= 1;
    this.#budget.reserve(own.account, -heldBytes(rangeBytes));
    if (own.watches > 0) return;
    this.#connections.delete(connection);
    this.#budget.close(own.account);
  }
}

function full(message: string): Refusal {
  return { code: 'OVERLOADED', message: `${message}; try another node, or raise clientMemoryBytes` };
}

export function rangeBytesOf({ start, end }: KeyRange): number {
  return start.length + (end?.length ?? 0);
}

function heldBytes(rangeBytes: number): number {
  return WATCH_BYTES + COPIES * rangeBytes;
}
