/** A client that sends random requests, one at a time, on the small set of keys that all clients share. */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { ResponseMessage } from '../../../../src/client/engine/state/request.ts';
import type { EngineDriver } from '../../../../src/client/requests/driver.ts';
import { isMetadata } from '../../../../src/ops/queries.ts';
import type { RequestedReadLevel } from '../../../../src/wire/messages/client-protocol.ts';
import { ClientObservedState } from '../requests/client-observed-state.ts';
import type { RequestMix } from '../requests/operations.ts';
import { generateOperation } from '../requests/operations.ts';
import { withRandomReadLevel } from '../requests/read-levels.ts';
import type { HistorySink } from './call-recorder.ts';
import { CallRecorder } from './call-recorder.ts';

export interface ClientTiming {
  /** The longest time between a response and the next request. */
  readonly maxThinkMs: number;
  readonly timeoutsMs: readonly number[];
}

export interface RandomClientConfig {
  readonly driver: EngineDriver;
  readonly mix: RequestMix;
  readonly levels: readonly RequestedReadLevel[];
}

interface RandomClientParts {
  readonly name: string;
  readonly config: RandomClientConfig;
  readonly draws: RandomStream;
  readonly timing: ClientTiming;
  readonly recording: HistorySink;
}

export class RandomClient {
  readonly #name: string;
  readonly #recorder: CallRecorder;
  readonly #mix: RequestMix;
  readonly #levels: readonly RequestedReadLevel[];
  readonly #draws: RandomStream;
  readonly #recording: HistorySink;
  readonly #knowledge = new ClientObservedState();
  #timing: ClientTiming;
  #working = false;
  #requestCount = 0;

  constructor({ name, config: { driver, mix, levels }, draws, timing, recording }: RandomClientParts) {
    this.#name = name;
    this.#recorder = new CallRecorder(name, driver, recording);
    this.#mix = mix;
    this.#levels = levels;
    this.#draws = draws;
    this.#timing = timing;
    this.#recording = recording;
  }

  /** The number of requests in flight: 0 or 1. */
  get open(): number {
    return this.#recorder.open;
  }

  set timing(timing: ClientTiming) {
    this.#timing = timing;
  }

  start(): void {
    if (this.#working) return;
    this.#working = true;
    this.#scheduleNext();
  }

  /** Stops sending new requests. A request that is already in flight is not cancelled. */
  stop(): void {
    this.#working = false;
  }

  #scheduleNext(): void {
    const thinkMs = this.#draws.below(this.#timing.maxThinkMs * 1_000) / 1_000;
    this.#recording.kernel.schedule(thinkMs, () => {
      this.#recording.kernel.expectMicrotasks();
      if (this.#working && this.open === 0) this.#sendNext();
    });
  }

  #sendNext(): void {
    this.#requestCount += 1;
    const unique = `${this.#name}.${this.#requestCount}`;
    const drawn = generateOperation(this.#draws, this.#knowledge, unique, this.#mix);
    const request = withRandomReadLevel(drawn, this.#levels, this.#draws);
    this.#recorder
      .send(request, this.#draws.pick(this.#timing.timeoutsMs))
      .then((response) => this.#learnFromResponse(response))
      .catch((error: unknown) => this.#recording.fail(error))
      .finally(() => {
        if (this.#working) this.#scheduleNext();
      });
  }

  #learnFromResponse(response: ResponseMessage | null): void {
    if (response?.type === 'writeResponse') this.#knowledge.learnFromWrite(response.response);
    if (response?.type === 'readResponse' && !isMetadata(response.result)) {
      this.#knowledge.learnFromRead(response.revision, response.result);
    }
  }
}
