/**
 * Limits the memory for the watches of all clients. A limit on the number of watches would not be enough, because the
 * keys of a watched range may be long.
 */
import { type Caller, weightOf } from '../../kv/contract/caller.ts';
import type { KeyRange } from '../../kv/contract/operation.ts';
import type { ConnectionId } from '../contract/loop-io.ts';
import type { Sender } from '../contract/requests.ts';
import { watchBytesMax } from '../config/memory.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { Refusal } from '../authorization/request-checks.ts';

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
/**
 * One caller (client identity) may use this many times as much watch memory as it leaves for other callers, so three
 * quarters of the total. The factor is multiplied by the caller's configured weight.
 */
const TIMES_LEFT = 3;

interface Connection {
  readonly caller: Caller;
  rangeBytes: number;
  watches: number;
}

export class WatchMemory {
  readonly #limits: NodeLimits;
  readonly #connections = new Map<ConnectionId, Connection>();
  readonly #callers = new Map<Caller, number>();
  #bytes = 0;

  constructor(limits: NodeLimits) {
    this.#limits = limits;
  }

  /** Returns the error if another watch on `range` would exceed a memory limit, or null if it fits. */
  refusalOf({ connection, caller }: Sender, range: KeyRange): Refusal | null {
    const rangeBytes = rangeBytesOf(range);
    const ownMax = this.#limits.watchesPerConnectionMax * RANGE_BYTES_ON_AVERAGE;
    if ((this.#connections.get(connection)?.rangeBytes ?? 0) + rangeBytes > ownMax) {
      return full(`the keys in the watched ranges of this connection have ${ownMax} bytes, its limit`);
    }
    const allMax = watchBytesMax(this.#limits);
    const timesLeft = TIMES_LEFT * weightOf(this.#limits.callerWeights, caller);
    const callerMax = Math.floor((allMax * timesLeft) / (timesLeft + 1));
    const bytes = heldBytes(rangeBytes);
    if ((this.#callers.get(caller) ?? 0) + bytes > callerMax) {
      return full(`the watches of ${caller} use ${callerMax} bytes of memory, the limit for one caller`);
    }
    if (this.#bytes + bytes <= allMax) return null;
    return full(`the watches of all clients use ${allMax} bytes of memory, the limit of this node`);
  }

  add({ connection, caller }: Sender, range: KeyRange): void {
    const own = this.#connections.get(connection) ?? { caller, rangeBytes: 0, watches: 0 };
    this.#connections.set(connection, own);
    own.rangeBytes += rangeBytesOf(range);
    own.watches += 1;
    this.#count(caller, heldBytes(rangeBytesOf(range)));
  }

  /** Releases the memory counted for a watch. `rangeBytes` is the size of its range when it was added. */
  remove(connection: ConnectionId, rangeBytes: number): void {
    const own = this.#connections.get(connection);
    if (own === undefined) return;
    own.rangeBytes -= rangeBytes;
    own.watches -= 1;
    if (own.watches === 0) this.#connections.delete(connection);
    this.#count(own.caller, -heldBytes(rangeBytes));
  }

  #count(caller: Caller, bytes: number): void {
    const held = (this.#callers.get(caller) ?? 0) + bytes;
    if (held === 0) this.#callers.delete(caller);
    else this.#callers.set(caller, held);
    this.#bytes += bytes;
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
