/**
 * Many clients on one machine that overload the cluster. During a flood fault they all send requests at once,
 * more than the nodes admit (server/loop/clients/admission.ts); at other times they send nothing. Each client
 * increments and reads its own counter. This reveals any request that was applied although it was rejected,
 * or that was applied twice.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import type { EngineDriver } from '../../../src/client/requests/driver.ts';
import type { HistorySink } from './recording/call-recorder.ts';
import { CallRecorder } from './recording/call-recorder.ts';
import { bytes, getQuery } from './requests/keys.ts';
import type { WorkloadRequest } from './requests/operations.ts';

const CLIENTS = 14;
const READ_PERCENT = 25;
const TIMEOUTS_MS = [60, 200, 1_500] as const;

interface FloodClient {
  readonly recorder: CallRecorder;
  readonly key: string;
}

interface FloodClientsParts {
  readonly name: string;
  readonly driver: EngineDriver;
  readonly draws: RandomStream;
  readonly recording: HistorySink;
}

export class FloodClients {
  readonly #clients: readonly FloodClient[];
  readonly #draws: RandomStream;
  readonly #recording: HistorySink;
  #everyMs: number | null = null;
  /**
   * A generation counter that increases whenever the interval changes. A timer of an older generation stops
   * itself.
   */
  #floods = 0;

  constructor({ name, driver, draws, recording }: FloodClientsParts) {
    this.#clients = Array.from({ length: CLIENTS }, (_, position) => ({
      recorder: new CallRecorder(`${name}.${position}`, driver, recording),
      key: `a/${name}/${position}`,
    }));
    this.#draws = draws;
    this.#recording = recording;
  }

  /** The number of requests in flight. */
  get open(): number {
    return this.#clients.reduce((sum, { recorder }) => sum + recorder.open, 0);
  }

  /** Makes every idle client send a request every `everyMs` milliseconds; null stops the flood. */
  setFloodInterval(everyMs: number | null): void {
    if (everyMs === this.#everyMs) return;
    this.#everyMs = everyMs;
    this.#floods += 1;
    this.#sendPeriodically(this.#floods);
  }

  start(): void {
    // Nothing to start: these clients send requests only after `setFloodInterval` has set an interval.
  }

  stop(): void {
    this.setFloodInterval(null);
  }

  #sendPeriodically(setFloodInterval: number): void {
    if (this.#everyMs === null || this.#floods !== setFloodInterval) return;
    this.#recording.kernel.expectMicrotasks();
    for (const member of this.#clients) if (member.recorder.open === 0) this.#send(member);
    this.#recording.kernel.schedule(this.#everyMs, () => this.#sendPeriodically(setFloodInterval));
  }

  #send({ recorder, key }: FloodClient): void {
    const request: WorkloadRequest = this.#draws.chance(READ_PERCENT)
      ? { type: 'read', query: getQuery(key), level: 'linearizable', minRevision: 0 }
      : { type: 'write', operation: { type: 'increment', key: bytes(key), by: 1n } };
    recorder
      .send(request, this.#draws.pick(TIMEOUTS_MS))
      .catch((error: unknown) => this.#recording.fail(error));
  }
}
