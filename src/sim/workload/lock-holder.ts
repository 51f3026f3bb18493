/**
 * A client that increments a counter under a lock, with a read followed by a put. Sometimes it pauses between the two
 * until its lease has expired, and then writes with its stale fencing token. To wait for the lock, the client creates a
 * ticket: a key in the lock's wait queue, attached to the client's lease. The oldest ticket holds the lock.
 *
 *   lease ─► ticket ─► oldest ticket? ─► read ─► (pause) ─► write with the token ─► … ─► release, or stop renewing
 *                            ▲  no │                          └─► FENCED: start again with a new lease
 *                            └─────┘
 *
 * The client implements the lock protocol itself instead of using the SDK's lock, so that it can check every response.
 */
import type { Driver } from '../../client/requests/driver.ts';
import type {
  Fence,
  GetQuery,
  KvRecord,
  Operation,
  PutOperation,
  Reply,
  Revision,
  ScanQuery,
} from '../../kv/contract/operation.ts';
import { isQueryResult } from '../../kv/contract/query-kinds.ts';
import { ticketKey } from '../../wire/keys/ticket-prefixes.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import type { RandomStream } from '../kernel/random.ts';
import type { LockBook } from '../laws/service/locks.ts';
import { COUNT, GUARD, LAST, LINE, SUM, TICKETS } from './requests/guarded.ts';
import { bytes, get } from './requests/keys.ts';
import { CALL_MS, leaseGrant, leaseOf, Program } from './recording/program.ts';
import { RecordedCaller } from './recording/recorded-caller.ts';
import type { Recording } from './recording/recorded-caller.ts';
import { ClientLoop } from './recording/client-loop.ts';

const TTLS_MS = [600, 1_500, 3_000] as const;
const UPDATES_MAX = 6;
const ASLEEP_PERCENT = 20;
const THINK_MS_MAX = 60;
const AWAY_MS_MAX = 500;

const WHOLE_LINE: ScanQuery = {
  type: 'scan',
  range: TICKETS,
  limit: 0,
  reverse: false,
  keysOnly: false,
  countOnly: false,
};

export interface LockWorld {
  readonly driver: Driver;
  readonly book: LockBook;
}

/** A ticket is the key that represents a client in the lock's wait queue. It is deleted when its lease expires. */
interface Ticket {
  readonly lease: bigint;
  readonly ttlMs: number;
  readonly token: Revision;
}

interface LockHolderParts {
  readonly name: string;
  readonly world: LockWorld;
  readonly draws: RandomStream;
  readonly recording: Recording;
}

export class LockHolder {
  readonly #name: string;
  readonly #world: LockWorld;
  readonly #program: Program;
  readonly #caller: RecordedCaller;
  readonly #draws: RandomStream;
  readonly #shift: ClientLoop;
  #updates = 0;

  constructor({ name, world, draws, recording }: LockHolderParts) {
    this.#name = name;
    this.#world = world;
    this.#program = new Program(world.driver, recording.kernel);
    this.#caller = new RecordedCaller(`${name}k`, world.driver, recording);
    this.#draws = draws;
    this.#shift = new ClientLoop(recording, () => this.#lockOneTimeAfterTheOther());
  }

  get open(): number {
    return this.#caller.open;
  }

  work(): void {
    this.#shift.begin();
  }

  rest(): void {
    this.#shift.end();
  }

  async #lockOneTimeAfterTheOther(): Promise<void> {
    while (this.#shift.isOn && !(await this.#guard())) await this.#away();
    while (this.#shift.isOn) {
      const ticket = await this.#queue();
      if (ticket !== null && (await this.#isItsTurn(ticket))) await this.#update(ticket);
      await this.#away();
    }
  }

  async #guard(): Promise<boolean> {
    const reply = await this.#write(GUARD);
    if (reply?.type !== 'fenceSet') return false;
    this.#world.book.fenced();
    return true;
  }

  async #queue(): Promise<Ticket | null> {
    const ttlMs = this.#draws.pick(TTLS_MS);
    const lease = leaseOf(await this.#program.unrecorded(leaseGrant(ttlMs)));
    if (lease === null) return null;
    const ticket = { ...put(LINE, this.#name), ticket: true, lease } as const;
    const txn = { type: 'txn', when: [], do: [ticket, WHOLE_LINE], otherwise: [] } as const;
    const reply = await this.#write(this.#draws.chance(50) ? ticket : txn);
    if (reply === null || reply.type === 'failure') return null;
    return { lease, ttlMs, token: reply.revision };
  }

  /**
   * Polls until the client's ticket (its key in the lock's wait queue) is the oldest, and so holds the lock. Returns
   * false if the ticket was deleted or the client is stopped.
   */
  async #isItsTurn(ticket: Ticket): Promise<boolean> {
    const own = Buffer.from(ticketKey(LINE, ticket.token));
    while (this.#shift.isOn) {
      const { known } = this.#world.book;
      const line = await this.#read(WHOLE_LINE);
      const place = line?.findIndex((record) => record !== null && own.equals(record.key));
      if (place === 0) {
        this.#world.book.granted(ticket.token, known);
        return true;
      }
      if (place === -1) return false;
      await this.#program.pause(this.#draws.between(ticket.ttlMs / 6, ticket.ttlMs / 3));
      await this.#renew(ticket);
    }
    return false;
  }

  async #update(ticket: Ticket): Promise<void> {
    if (this.#draws.chance(20)) await this.#proclaim(ticket);
    for (let left = this.#draws.between(1, UPDATES_MAX); left > 0 && this.#shift.isOn; left -= 1) {
      if (!(await this.#addOne(ticket))) return;
      await this.#renew(ticket);
    }
    const done = this.#draws.below(3);
    if (done === 0) {
      const target = { start: ticketKey(LINE, ticket.token), end: null };
      await this.#write({ type: 'delete', target, conditions: [], returnPrevious: false });
    }
    if (done === 1) {
      const operation = encodeOperation({ type: 'leaseRevoke', id: ticket.lease });
      await this.#program.unrecorded({ kind: 'write', operation });
    }
  }

  /** Overwrites the value of the client's key in the wait queue, to test that the fencing token stays the same. */
  async #proclaim({ token }: Ticket): Promise<void> {
    const key = ticketKey(LINE, token);
    await this.#write({
      ...put(key, `${this.#name} at work`),
      conditions: [{ type: 'present' }],
      lease: 'keep',
    });
  }

  /**
   * Reads the counter, and writes the incremented value with the fencing token. Returns false if the client must stop
   * using the lock: the lock was lost, or the write got no response and may still take effect later.
   */
  async #addOne({ token, ttlMs }: Ticket): Promise<boolean> {
    const { book } = this.#world;
    const before = book.known;
    const records = await this.#read(get('g/count'));
    if (records === null) return true;
    const count = countOf(records);
    book.counted(count, before);
    const isAsleep = this.#draws.chance(ASLEEP_PERCENT);
    await this.#program.pause(
      isAsleep ? ttlMs + this.#draws.below(2 * ttlMs) : this.#draws.below(THINK_MS_MAX),
    );
    if (!this.#shift.isOn) return false;
    const { known } = book;
    book.updates();
    const reply = await this.#write(this.#oneMore(count, token));
    if (reply === null) return false;
    if (reply.type === 'failure') {
      book.refused();
      await this.#ask(token);
      return false;
    }
    book.held(token, known);
    book.updated();
    return true;
  }

  #oneMore(count: number, token: Revision): Operation {
    this.#updates += 1;
    const fence: Fence = { line: LINE, token };
    const counted = { ...put(COUNT, `${count + 1}`), fence };
    if (this.#draws.chance(50)) return counted;
    const last = { ...put(LAST, `${this.#name}.${this.#updates}`), fence };
    const sum = { type: 'increment', key: SUM, by: 1n, fence } as const;
    const inner = { type: 'txn', when: [], do: [last, sum], otherwise: [] } as const;
    return { type: 'txn', when: [], do: [counted, inner], otherwise: [] };
  }

  /** Asks the cluster whether the fencing token is current, as an external resource would, and checks the response. */
  async #ask(token: Revision): Promise<void> {
    const { known } = this.#world.book;
    const query = { type: 'fenceVerify', line: LINE, token } as const;
    const answer = await this.#program.unrecorded({
      kind: 'read',
      level: 'linearizable',
      minRevision: 0,
      query,
    });
    if (answer?.type !== 'answer' || answer.result.type !== 'fenceVerify') return;
    if (answer.result.holds) this.#world.book.held(token, known);
    if (answer.result.current !== null) this.#world.book.granted(answer.result.current, known);
  }

  async #renew({ lease }: Ticket): Promise<void> {
    const operation = encodeOperation({ type: 'leaseRenew', ids: [lease] });
    await this.#program.unrecorded({ kind: 'repeat', operation });
  }

  async #read(query: GetQuery | ScanQuery): Promise<readonly (KvRecord | null)[] | null> {
    const asked = { type: 'read', query, level: 'linearizable', minRevision: 0 } as const;
    const answer = await this.#caller.ask(asked, CALL_MS);
    if (answer?.type !== 'answer' || !isQueryResult(answer.result)) return null;
    const { result } = answer;
    return result.type === 'get' || result.type === 'scan' ? result.records : null;
  }

  /** Sends a recorded write and returns its reply; null if the write was not applied or its outcome is unknown. */
  async #write(operation: Operation): Promise<Reply | null> {
    const answer = await this.#caller.ask({ type: 'write', operation }, CALL_MS);
    return answer?.type === 'written' ? answer.reply : null;
  }

  #away(): Promise<void> {
    return this.#program.pause(this.#draws.below(AWAY_MS_MAX));
  }
}

function put(key: Uint8Array, value: string): PutOperation {
  return { type: 'put', key, value: bytes(value), conditions: [], returnPrevious: false };
}

/** Returns the value of the protected counter from the result of a get; 0 if its key does not exist yet. */
export function countOf(records: readonly (KvRecord | null)[]): number {
  const [record = null] = records;
  return record === null ? 0 : Number(Buffer.from(record.value).toString());
}
