/**
 * A client that tries to write keys that a lock protects, without holding the lock. It sends single writes,
 * transactions and range deletes, each with no fencing token, a stale token or a token for another lock. The cluster
 * must refuse them all. The client also turns lock protection on and off for a separate key prefix and writes to that
 * prefix; the linearizability checkers verify the results of those writes.
 */
import type { Driver } from '../../client/requests/driver.ts';
import type { Fence, Operation, WriteOperation } from '../../kv/contract/operation.ts';
import { lineOf } from '../../wire/keys/ticket-prefixes.ts';
import type { RandomStream } from '../kernel/random.ts';
import type { LockBook } from '../laws/service/locks.ts';
import { COUNT, GUARDED, LINE, SUM } from './requests/guarded.ts';
import { bytes, get, one } from './requests/keys.ts';
import { CALL_MS, Program } from './recording/program.ts';
import { RecordedCaller } from './recording/recorded-caller.ts';
import type { Recording } from './recording/recorded-caller.ts';
import { ClientLoop } from './recording/client-loop.ts';

const AWAY_MS_MAX = 1_500;
/** The key prefix of a second lock. No client ever acquires this lock, so no fencing token is valid for it. */
const OTHER_LINE = lineOf('lock', 'other');
const OWN_PREFIX = bytes('h/');
const OWN_KEY = bytes('h/a');
/**
 * Two nested key prefixes for which this client turns lock protection on and off. If both protect a key, the lock of
 * the longer prefix applies.
 */
const OWN_FENCES = [
  { prefix: OWN_PREFIX, line: OTHER_LINE },
  { prefix: OWN_KEY, line: LINE },
] as const;
const BEFORE_ALL_GUARDED = bytes('e');

interface UnfencedWriterParts {
  readonly name: string;
  readonly driver: Driver;
  readonly book: LockBook;
  readonly draws: RandomStream;
  readonly recording: Recording;
}

export class UnfencedWriter {
  readonly #book: LockBook;
  readonly #program: Program;
  readonly #caller: RecordedCaller;
  readonly #draws: RandomStream;
  readonly #shift: ClientLoop;

  constructor({ name, driver, book, draws, recording }: UnfencedWriterParts) {
    this.#book = book;
    this.#program = new Program(driver, recording.kernel);
    this.#caller = new RecordedCaller(`${name}t`, driver, recording);
    this.#draws = draws;
    this.#shift = new ClientLoop(recording, () => this.#tryAgainAndAgain());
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

  async #tryAgainAndAgain(): Promise<void> {
    while (this.#shift.isOn) {
      await this.#program.pause(this.#draws.below(AWAY_MS_MAX));
      if (!this.#shift.isOn) return;
      if (this.#draws.chance(30)) await this.#write(this.#onOwnPrefix());
      else if (this.#book.known.isFenced) await this.#trespass();
    }
  }

  async #trespass(): Promise<void> {
    const { known } = this.#book;
    const write = this.#forbidden(this.#uselessFence(known.token));
    const operation = this.#draws.chance(40) ? this.#hidden(write) : write;
    const what = operation === write ? `a ${write.type}` : `a ${write.type} in a transaction`;
    if (await this.#write(operation)) this.#book.trespassed(what, known);
  }

  /** Returns whether the write was applied. */
  async #write(operation: Operation): Promise<boolean> {
    const answer = await this.#caller.ask({ type: 'write', operation }, CALL_MS);
    return answer?.type === 'written' && answer.reply.type !== 'failure';
  }

  /** Draws an invalid fencing token for a write: one older than `newest`, one for another lock, or none at all. */
  #uselessFence(newest: number): { readonly fence?: Fence } {
    const kind = this.#draws.below(3);
    if (kind === 0 && newest > 1) return { fence: { line: LINE, token: newest - 1 } };
    return kind === 1 ? { fence: { line: OTHER_LINE, token: Math.max(1, newest) } } : {};
  }

  #forbidden(fence: { readonly fence?: Fence }): WriteOperation {
    const plain = { conditions: [], returnPrevious: false, ...fence } as const;
    switch (this.#draws.below(5)) {
      case 0:
        return { type: 'put', key: COUNT, value: bytes('0'), ...plain };
      case 1:
        return { type: 'increment', key: SUM, by: 1n, ...fence };
      case 2:
        return { type: 'delete', target: one('g/count'), ...plain };
      case 3:
        return { type: 'delete', target: GUARDED, ...plain };
      default:
        return { type: 'delete', target: { start: BEFORE_ALL_GUARDED, end: OWN_PREFIX }, ...plain };
    }
  }

  /** Wraps the write in a transaction, which is sometimes nested, to test that fencing also applies in transactions. */
  #hidden(write: WriteOperation): Operation {
    const inner = { type: 'txn', when: [], do: [write], otherwise: [] } as const;
    const step = this.#draws.chance(50) ? write : inner;
    return { type: 'txn', when: [], do: [get('g/count'), step], otherwise: [] };
  }

  #onOwnPrefix(): Operation {
    const kind = this.#draws.below(4);
    const fence = this.#draws.pick(OWN_FENCES);
    if (kind === 0) return { type: 'fenceSet', ...fence };
    if (kind === 1) return { type: 'fenceRemove', prefix: fence.prefix };
    return { type: 'increment', key: OWN_KEY, by: 1n };
  }
}
