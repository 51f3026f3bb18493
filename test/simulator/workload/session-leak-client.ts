/**
 * A client that opens sessions and abandons them, like a short-lived process. The sessions exist until they
 * expire, and meanwhile count against the cluster's limit of sessions.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import type { EngineDriver } from '../../../src/client/requests/driver.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import type { HistorySink } from './recording/call-recorder.ts';

const TTLS_MS = [100, 1_000, 10_000] as const;
const CALL_TIMEOUT_MS = 1_000;
const MAX_IDLE_MS = 2_000;

export class SessionLeakClient {
  readonly #driver: EngineDriver;
  readonly #draws: RandomStream;
  readonly #recording: HistorySink;
  #working = false;
  #waiting = false;

  constructor(driver: EngineDriver, draws: RandomStream, recording: HistorySink) {
    this.#driver = driver;
    this.#draws = draws;
    this.#recording = recording;
  }

  start(): void {
    this.#working = true;
    if (!this.#waiting) this.#scheduleNext();
  }

  stop(): void {
    this.#working = false;
  }

  #scheduleNext(): void {
    this.#waiting = true;
    this.#recording.kernel.schedule(this.#draws.below(MAX_IDLE_MS), () => {
      this.#recording.kernel.expectMicrotasks();
      this.#waiting = false;
      if (!this.#working) return;
      this.#openSession().catch((error: unknown) => this.#recording.fail(error));
      this.#scheduleNext();
    });
  }

  async #openSession(): Promise<void> {
    const operation = encodeOperation({ type: 'sessionOpen', ttlMs: this.#draws.pick(TTLS_MS) });
    try {
      await this.#driver.call(
        { kind: 'repeat', operation },
        { timeoutMs: CALL_TIMEOUT_MS, signal: undefined },
      );
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
    }
  }
}
