/** A client that sends random requests, one at a time, on the small set of keys that all clients share. */
import { isQueryResult } from '../../../kv/contract/query-kinds.ts';
import type { Driver } from '../../../client/requests/driver.ts';
import type { Answer } from '../../../client/engine/state/request.ts';
import type { WantedLevel } from '../../../wire/messages/client-protocol.ts';
import type { RandomStream } from '../../kernel/random.ts';
import { atSomeLevel } from '../requests/levels.ts';
import { Memory } from '../requests/memory.ts';
import { drawOperation } from '../requests/operations.ts';
import type { Habit } from '../requests/operations.ts';
import { RecordedCaller } from './recorded-caller.ts';
import type { Recording } from './recorded-caller.ts';

export interface Pace {
  /** The longest time between an answer and the next request. */
  readonly thinkMsMax: number;
  readonly timeoutsMs: readonly number[];
}

export interface Caller {
  readonly driver: Driver;
  readonly habit: Habit;
  readonly levels: readonly WantedLevel[];
}

interface RecordedClientParts {
  readonly name: string;
  readonly caller: Caller;
  readonly draws: RandomStream;
  readonly pace: Pace;
  readonly recording: Recording;
}

export class RecordedClient {
  readonly #name: string;
  readonly #caller: RecordedCaller;
  readonly #habit: Habit;
  readonly #levels: readonly WantedLevel[];
  readonly #draws: RandomStream;
  readonly #recording: Recording;
  readonly #memory = new Memory();
  #pace: Pace;
  #working = false;
  #questions = 0;

  constructor({ name, caller: { driver, habit, levels }, draws, pace, recording }: RecordedClientParts) {
    this.#name = name;
    this.#caller = new RecordedCaller(name, driver, recording);
    this.#habit = habit;
    this.#levels = levels;
    this.#draws = draws;
    this.#pace = pace;
    this.#recording = recording;
  }

  /** The number of requests in flight: 0 or 1. */
  get open(): number {
    return this.#caller.open;
  }

  set pace(pace: Pace) {
    this.#pace = pace;
  }

  work(): void {
    if (this.#working) return;
    this.#working = true;
    this.#thinkThenAsk();
  }

  /** Stops sending new requests. A request that is already in flight is not cancelled. */
  rest(): void {
    this.#working = false;
  }

  #thinkThenAsk(): void {
    const thinkMs = this.#draws.below(this.#pace.thinkMsMax * 1_000) / 1_000;
    this.#recording.kernel.schedule(thinkMs, () => {
      this.#recording.kernel.promised();
      if (this.#working && this.open === 0) this.#ask();
    });
  }

  #ask(): void {
    this.#questions += 1;
    const unique = `${this.#name}.${this.#questions}`;
    const drawn = drawOperation(this.#draws, this.#memory, unique, this.#habit);
    const asked = atSomeLevel(drawn, this.#levels, this.#draws);
    this.#caller
      .ask(asked, this.#draws.pick(this.#pace.timeoutsMs))
      .then((answer) => this.#remember(answer))
      .catch((error: unknown) => this.#recording.broken(error))
      .finally(() => {
        if (this.#working) this.#thinkThenAsk();
      });
  }

  #remember(answer: Answer | null): void {
    if (answer?.type === 'written') this.#memory.told(answer.reply);
    if (answer?.type === 'answer' && isQueryResult(answer.result)) {
      this.#memory.shown(answer.revision, answer.result);
    }
  }
}
