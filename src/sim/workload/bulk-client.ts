/**
 * A client that sends large requests, each of which writes, compares, reads or deletes about a hundred keys. It also
 * lets leases with that many keys expire. This tests requests that a node executes in steps, over several event-loop
 * turns, while other requests wait (src/kv/entry/unfinished-entry.ts, src/server/writes/long-writes.ts). After the
 * faults have stopped, the client sends a final read through the same SDK instance, to check that the SDK has
 * recovered.
 */
import type { Driver } from '../../client/requests/driver.ts';
import type { KeyRange, Operation, PutOperation, Query, TxnStep } from '../../kv/contract/operation.ts';
import type { WantedLevel } from '../../wire/messages/client-protocol.ts';
import type { RandomStream } from '../kernel/random.ts';
import { LawBroken } from '../laws/model/law.ts';
import { bytes, get } from './requests/keys.ts';
import { atSomeLevel } from './requests/levels.ts';
import type { Asked } from './requests/operations.ts';
import { leaseGrant, leaseOf, Program } from './recording/program.ts';
import { RecordedCaller } from './recording/recorded-caller.ts';
import type { Recording } from './recording/recorded-caller.ts';
import type { Pace } from './recording/recorded-client.ts';
import { ClientLoop } from './recording/client-loop.ts';

const KEYS = 160;
/** The most puts in one transaction. A transaction may have 128 operations, so this leaves room for other steps. */
const PUTS_MAX = 120;
const PAUSE_MS_MAX = 800;
const TTLS_MS = [300, 1_500] as const;
const NO_LEASE = 0n;
/** The deadline of the final read. It allows for the 5 s that the SDK may need to notice a dead connection. */
const SERVED_WITHIN_MS = 8_000;

export const SERVED = 'every client is served after healing';

export interface HaulerWorld {
  readonly driver: Driver;
  readonly levels: readonly WantedLevel[];
  readonly timeoutsMs: Pace['timeoutsMs'];
}

interface BulkClientParts {
  readonly name: string;
  readonly world: HaulerWorld;
  readonly draws: RandomStream;
  readonly recording: Recording;
}

export class BulkClient {
  readonly #name: string;
  readonly #world: HaulerWorld;
  readonly #program: Program;
  readonly #caller: RecordedCaller;
  readonly #draws: RandomStream;
  readonly #shift: ClientLoop;
  readonly #end: ClientLoop;
  #values = 0;

  constructor({ name, world, draws, recording }: BulkClientParts) {
    this.#name = name;
    this.#world = world;
    this.#program = new Program(world.driver, recording.kernel);
    this.#caller = new RecordedCaller(`${name}h`, world.driver, recording);
    this.#draws = draws;
    this.#shift = new ClientLoop(recording, () => this.#haul());
    this.#end = new ClientLoop(recording, () =>
      this.#isServed(new RecordedCaller(`${name}e`, world.driver, recording)),
    );
  }

  get open(): number {
    return this.#caller.open;
  }

  work(): void {
    this.#shift.begin();
  }

  rest(): void {
    this.#shift.end();
    this.#end.begin();
  }

  async #haul(): Promise<void> {
    while (this.#shift.isOn) {
      const asked = atSomeLevel(await this.#next(), this.#world.levels, this.#draws);
      await this.#caller.ask(asked, this.#draws.pick(this.#world.timeoutsMs));
      await this.#program.pause(this.#draws.below(PAUSE_MS_MAX));
    }
  }

  async #isServed(caller: RecordedCaller): Promise<void> {
    const asked = { type: 'read', query: get('b'), level: 'linearizable', minRevision: 0 } as const;
    if ((await caller.ask(asked, SERVED_WITHIN_MS)) !== null) return;
    const sentence = `${this.#name} received no answer for ${SERVED_WITHIN_MS} ms`;
    throw new LawBroken(SERVED, null, this.#program.now(), sentence);
  }

  async #next(): Promise<Asked> {
    const kind = this.#draws.below(100);
    if (kind < 35) return write(fill(this.#puts(0, this.#draws.chance(40) ? await this.#grant() : NO_LEASE)));
    if (kind < 55) return write(remove(this.#range(), this.#draws.chance(30)));
    if (kind < 70) return write(this.#replace());
    const level = this.#draws.chance(70) ? 'linearizable' : 'local';
    return { type: 'read', query: this.#query(), level, minRevision: 0 };
  }

  /** Requests a lease that is never renewed, so that its keys expire soon. Returns NO_LEASE if the request fails. */
  async #grant(): Promise<bigint> {
    return leaseOf(await this.#program.unrecorded(leaseGrant(this.#draws.pick(TTLS_MS)))) ?? NO_LEASE;
  }

  #puts(from: number, lease: bigint): readonly PutOperation[] {
    const count = this.#draws.between(1, Math.min(PUTS_MAX, KEYS - from));
    const first = from + this.#draws.below(KEYS - from - count + 1);
    return Array.from({ length: count }, (_, place) => {
      this.#values += 1;
      const [key, value] = [keyAt(first + place), bytes(`${this.#name}.${this.#values}`)];
      const put = { type: 'put', key, value, conditions: [], returnPrevious: false } as const;
      return lease === NO_LEASE ? put : { ...put, lease };
    });
  }

  /**
   * Draws a transaction that deletes the first half of this client's keys and writes some of the second half. The last
   * step is an increment. If the incremented key is not numeric, that step fails and rolls the transaction back.
   */
  #replace(): Operation {
    const range = { start: keyAt(0), end: keyAt(KEYS / 2) };
    const target = this.#range();
    const operand = { type: 'version', number: this.#draws.between(1, 3) } as const;
    const risky: TxnStep = { type: 'increment', key: bytes(this.#draws.pick(['b', 'r0'])), by: 1n };
    return {
      type: 'txn',
      when: this.#draws.chance(50) ? [{ target, operator: this.#draws.pick(['<', '>']), operand }] : [],
      do: [remove(range, false), ...this.#puts(KEYS / 2, NO_LEASE), risky],
      otherwise: [remove(target, true), risky],
    };
  }

  #query(): Query {
    const some = { limit: 0, reverse: this.#draws.chance(30), keysOnly: this.#draws.chance(20) };
    return { type: 'scan', range: this.#range(), countOnly: this.#draws.chance(20), ...some };
  }

  /** Draws a range of this client's keys: all of them, or those from a random key on. */
  #range(): KeyRange {
    const from = this.#draws.chance(50) ? 0 : this.#draws.below(KEYS);
    return { start: keyAt(from), end: this.#draws.chance(50) ? bytes('c') : keyAt(KEYS) };
  }
}

function keyAt(place: number): Uint8Array {
  return bytes(`b${String(place).padStart(3, '0')}`);
}

function write(operation: Operation): Asked {
  return { type: 'write', operation };
}

function fill(puts: readonly PutOperation[]): Operation {
  return { type: 'txn', when: [], do: puts, otherwise: [] };
}

function remove(target: KeyRange, returnPrevious: boolean): Extract<TxnStep, { type: 'delete' }> {
  return { type: 'delete', target, conditions: [], returnPrevious };
}
