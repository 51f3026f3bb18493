/**
 * A client of the HTTP or etcd API. It sends random requests, one at a time and each to a random node, and
 * records them in the same history as the SDK's clients.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import { isMetadata } from '../../../../src/ops/queries.ts';
import type { RequestedReadLevel } from '../../../../src/wire/messages/client-protocol.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { CallRecorder, type HistorySink } from '../recording/call-recorder.ts';
import { ClientLoop } from '../recording/client-loop.ts';
import type { ClientTiming } from '../recording/random-client.ts';
import type { ClientContext } from '../recording/simulated-client.ts';
import { ClientObservedState } from '../requests/client-observed-state.ts';
import { generateOperation } from '../requests/operations.ts';
import { withRandomReadLevel } from '../requests/read-levels.ts';
import { NodeCaller, TIMEOUT_GRACE_MS } from './node-caller.ts';
import type { ProtocolRequest, ProtocolTranslator } from './protocol.ts';

interface AdapterClientParts {
  readonly name: string;
  /** The machine that the client runs on. */
  readonly host: string;
  readonly protocol: ProtocolTranslator;
  readonly world: ClientContext;
  readonly nodes: readonly SimulatedNode[];
  readonly levels: readonly RequestedReadLevel[];
  readonly timing: ClientTiming;
  readonly draws: RandomStream;
  readonly recording: HistorySink;
}

export class AdapterClient {
  readonly #parts: AdapterClientParts;
  readonly #loop: ClientLoop;
  readonly #caller: NodeCaller;
  readonly #knowledge = new ClientObservedState();
  #count = 0;
  /** The number of requests in flight: 0 or 1. */
  open = 0;

  constructor(parts: AdapterClientParts) {
    this.#parts = parts;
    this.#caller = new NodeCaller(parts.host, parts.world, parts.draws);
    this.#loop = new ClientLoop(parts.recording, () => this.#run());
  }

  start(): void {
    this.#loop.begin();
  }

  stop(): void {
    this.#loop.end();
  }

  async #run(): Promise<void> {
    const { draws, timing } = this.#parts;
    while (this.#loop.shouldRun) {
      await this.#caller.sleep(draws.below(timing.maxThinkMs));
      if (this.#loop.shouldRun) await this.#sendNext();
    }
  }

  async #sendNext(): Promise<void> {
    const { name, draws, timing, protocol, levels, nodes, recording } = this.#parts;
    this.#count += 1;
    // These protocols have no sessions, and do not remember the cluster or its revision. So each request is
    // recorded as a client of its own.
    const unique = `${name}.${this.#count}`;
    let drawn: ProtocolRequest | null = null;
    while (drawn === null) {
      drawn = protocol(withRandomReadLevel(generateOperation(draws, this.#knowledge, unique), levels, draws));
    }
    const request = drawn;
    const timeoutMs = draws.pick(timing.timeoutsMs);
    const driver = {
      call: () => this.#caller.call(draws.pick(nodes), timeoutMs, (arrival) => request.serve(arrival)),
    };
    this.open = 1;
    const response = await new CallRecorder(unique, driver, recording)
      .send(request.meaning, timeoutMs + TIMEOUT_GRACE_MS)
      .finally(() => {
        this.open = 0;
      });
    if (response?.type === 'writeResponse') this.#knowledge.learnFromWrite(response.response);
    if (response?.type === 'readResponse' && !isMetadata(response.result)) {
      this.#knowledge.learnFromRead(response.revision, response.result);
    }
  }
}
