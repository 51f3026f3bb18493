/**
 * A client of the HTTP or etcd API. It sends random requests, one at a time and each to a random node, and records them
 * in the same history as the SDK's clients. A request and its response each take the network's delay, and are lost if
 * the link is blocked when they arrive. Sockets, HTTP parsing and HTTP/2 are not simulated.
 */
import type { ResponseMessage } from '../../../client/engine/state/request.ts';
import { isRecordQueryResult } from '../../../kv/contract/query-kinds.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { RequestedReadLevel } from '../../../wire/messages/client-protocol.ts';
import { addressPrincipal } from '../../../wire/names/principals.ts';
import type { RandomStream } from '../../kernel/random.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { ClientLoop } from '../recording/client-loop.ts';
import { CallRecorder, type HistorySink } from '../recording/call-recorder.ts';
import type { ClientTiming } from '../recording/random-client.ts';
import type { ClientContext } from '../recording/simulated-client.ts';
import { withRandomLevel } from '../requests/read-levels.ts';
import { ClientKnowledge } from '../requests/client-knowledge.ts';
import { drawOperation } from '../requests/operations.ts';
import type { ProtocolTranslator, ProtocolRequest } from './protocol.ts';

/** How much longer than a request's timeout the client waits, so that it can get the node's own timeout error. */
const GRACE_MS = 100;
/** How long the adapter may wait for its share of the event loop. Other requests are applied meanwhile. */
const TURN_MS = [0, 0, 1, 20];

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
  readonly #knowledge = new ClientKnowledge();
  #count = 0;
  /** The number of requests in flight: 0 or 1. */
  open = 0;

  constructor(parts: AdapterClientParts) {
    this.#parts = parts;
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
      await new Promise<void>((resolve) => this.#after(draws.below(timing.maxThinkMs), resolve));
      if (this.#loop.shouldRun) await this.#sendNext();
    }
  }

  async #sendNext(): Promise<void> {
    const { name, draws, timing, protocol, levels, recording } = this.#parts;
    this.#count += 1;
    // These protocols have no sessions, and do not remember the cluster or its revision. So each request is recorded as
    // a client of its own.
    const unique = `${name}.${this.#count}`;
    let drawn: ProtocolRequest | null = null;
    while (drawn === null)
      drawn = protocol(withRandomLevel(drawOperation(draws, this.#knowledge, unique), levels, draws));
    const request = drawn;
    const timeoutMs = draws.pick(timing.timeoutsMs);
    const driver = { call: () => this.#send(request, timeoutMs), resolved: () => {} };
    this.open = 1;
    const response = await new CallRecorder(unique, driver, recording)
      .send(request.meaning, timeoutMs + GRACE_MS)
      .finally(() => {
        this.open = 0;
      });
    if (response?.type === 'writeResponse') this.#knowledge.learnFromWrite(response.response);
    if (response?.type === 'readResponse' && isRecordQueryResult(response.result))
      this.#knowledge.learnFromRead(response.revision, response.result);
  }

  #send(request: ProtocolRequest, timeoutMs: number): Promise<ResponseMessage> {
    const { host, nodes, draws } = this.#parts;
    const node = draws.pick(nodes);
    return new Promise((resolve, reject) => {
      let hangUp: (() => void) | null = null;
      this.#after(timeoutMs + GRACE_MS, () => {
        reject(new QuorateError('TIMEOUT', 'no response in time', { outcome: 'unknown' }));
        if (hangUp !== null) this.#transmit(host, node.id, hangUp);
      });
      this.#transmit(host, node.id, () => {
        const { listening } = node;
        if (listening === null)
          return reject(new QuorateError('UNAVAILABLE', 'connection refused', { outcome: 'not-applied' }));
        const { self, handlers } = listening;
        const connection = new AbortController();
        hangUp = () => self.run(() => connection.abort());
        const respond = (settle: () => void): void => {
          self.openCalls -= 1;
          hangUp = null;
          if (self.isAlive) this.#transmit(node.id, host, settle);
        };
        const nextTurn = (): Promise<void> =>
          new Promise((begin) => void self.clock.schedule(draws.pick(TURN_MS), () => begin()));
        const arrival = {
          node: handlers,
          principal: addressPrincipal(host),
          address: host,
          timeoutMs,
          nextTurn,
        };
        self.openCalls += 1;
        self.run(() => {
          request.serve({ ...arrival, signal: connection.signal }).then(
            (response) => respond(() => resolve(response)),
            (error: unknown) => respond(() => reject(error)),
          );
        });
      });
    });
  }

  #transmit(from: string, to: string, arrive: () => void): void {
    const { kernel, network } = this.#parts.world;
    this.#after(network.conditions.drawLatencyMs(from, to, kernel.now()), () => {
      if (!network.conditions.isBlocked(from, to)) arrive();
    });
  }

  #after(delayMs: number, task: () => void): void {
    const { kernel } = this.#parts.world;
    kernel.schedule(delayMs, () => {
      kernel.expectMicrotasks();
      task();
    });
  }
}
