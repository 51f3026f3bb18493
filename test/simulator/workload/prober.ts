/**
 * A client that checks that the nodes it may connect to, usually only one, serve a write and then a
 * linearizable read.
 */

import type { RandomSource, RandomStream } from '../../../src/base/seeded-random.ts';
import type { EngineDriver } from '../../../src/client/requests/driver.ts';
import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { HistorySink } from './recording/call-recorder.ts';
import { CallRecorder } from './recording/call-recorder.ts';
import type { ClientContext } from './recording/simulated-client.ts';
import { ClientHost, simulatedDriver } from './recording/simulated-client.ts';
import { bytes, getQuery } from './requests/keys.ts';

export interface ProbedNode {
  readonly id: string;
  /** The client addresses that the probe may use, as `host:port`. */
  readonly endpoints: readonly string[];
}

interface ProberParts {
  readonly node: ProbedNode;
  readonly world: ClientContext;
  readonly random: RandomSource;
  readonly recording: HistorySink;
}

export class Prober {
  readonly #node: ProbedNode;
  readonly #machine: ClientHost;
  readonly #world: ClientContext;
  readonly #draws: RandomStream;
  readonly #recording: HistorySink;
  #probes = 0;
  #isBusy = false;

  constructor({ node, world, random, recording }: ProberParts) {
    this.#node = node;
    this.#machine = new ClientHost(`p-${node.id}`, world.kernel);
    this.#world = world;
    this.#draws = random.stream(`prober ${node.id}`);
    this.#recording = recording;
  }

  /**
   * Starts a probe unless one is running. `served` is called if the write and the read are both answered in
   * time.
   */
  probe(timeoutMs: number, served: () => void): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#probes += 1;
    this.#recording.kernel.expectMicrotasks();
    this.#probe(timeoutMs, served)
      .catch((error: unknown) => this.#recording.fail(error))
      .finally(() => {
        this.#isBusy = false;
      });
  }

  async #probe(timeoutMs: number, served: () => void): Promise<void> {
    const driver = this.#connect();
    try {
      await this.#writeThenRead(driver, timeoutMs, served);
    } finally {
      await driver.close();
    }
  }

  /**
   * Creates a new SDK instance for each probe. A reused connection might be half-open, which the SDK needs up
   * to 5 s to notice, and the probe would wrongly blame that delay on the node. Sessions are disabled, so
   * that probes do not depend on each other.
   */
  #connect(): EngineDriver {
    const reach = { seeds: this.#node.endpoints, discover: false, sessions: false, sessionTtlMs: 1_000 };
    return simulatedDriver(this.#machine, this.#world, this.#draws, reach);
  }

  async #writeThenRead(driver: EngineDriver, timeoutMs: number, served: () => void): Promise<void> {
    const { kernel } = this.#recording;
    const endMs = kernel.now() + timeoutMs;
    const unique = `${this.#machine.host}.${this.#probes}`;
    const recorder = new CallRecorder(unique, driver, this.#recording);
    // Each prober writes its own key, so that probes do not overwrite the values of other clients.
    const key = `h/${this.#node.id}`;
    const operation: Operation = {
      type: 'put',
      key: bytes(key),
      value: bytes(unique),
      conditions: [],
      returnPrevious: false,
    };
    const written = await recorder.send({ type: 'write', operation }, timeoutMs);
    if (written === null || kernel.now() >= endMs) return;
    const read = { type: 'read', query: getQuery(key), level: 'linearizable', minRevision: 0 } as const;
    if ((await recorder.send(read, endMs - kernel.now())) !== null) served();
  }
}
