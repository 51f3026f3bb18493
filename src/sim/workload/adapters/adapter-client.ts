/**
 * A client of the HTTP or etcd API. It sends random requests, one at a time and each to a random node, and records them
 * in the same history as the SDK's clients. A request and its response each take the network's delay, and are lost if
 * the link is blocked when they arrive. Sockets, HTTP parsing and HTTP/2 are not simulated.
 */
import type { Answer } from '../../../client/engine/state/request.ts';
import { isQueryResult } from '../../../kv/contract/query-kinds.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { WantedLevel } from '../../../wire/messages/client-protocol.ts';
import { callerAt } from '../../../wire/names/callers.ts';
import type { RandomStream } from '../../kernel/random.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { ClientLoop } from '../recording/client-loop.ts';
import { RecordedCaller, type Recording } from '../recording/recorded-caller.ts';
import type { Pace } from '../recording/recorded-client.ts';
import type { ClientWorld } from '../recording/simulated-client.ts';
import { atSomeLevel } from '../requests/levels.ts';
import { Memory } from '../requests/memory.ts';
import { drawOperation } from '../requests/operations.ts';
import type { Protocol, ProtocolRequest } from './protocol.ts';

/** How much longer than a request's timeout the client waits, so that it can get the node's own timeout error. */
const GRACE_MS = 100;
/** How long the adapter may wait for its share of the event loop. Other requests are applied meanwhile. */
const TURN_MS = [0, 0, 1, 20];

interface AdapterClientParts {
  readonly name: string;
  /** The machine that the client runs on. */
  readonly host: string;
  readonly protocol: Protocol;
  readonly world: ClientWorld;
  readonly nodes: readonly SimulatedNode[];
  readonly levels: readonly WantedLevel[];
  readonly pace: Pace;
  readonly draws: RandomStream;
  readonly recording: Recording;
}

export class AdapterClient {
  readonly #parts: AdapterClientParts;
  readonly #loop: ClientLoop;
  readonly #memory = new Memory();
  #count = 0;
  /** The number of requests in flight: 0 or 1. */
  open = 0;

  constructor(parts: AdapterClientParts) {
    this.#parts = parts;
    this.#loop = new ClientLoop(parts.recording, () => this.#run());
  }

  work(): void {
    this.#loop.begin();
  }

  rest(): void {
    this.#loop.end();
  }

  async #run(): Promise<void> {
    const { draws, pace } = this.#parts;
    while (this.#loop.isOn) {
      await new Promise<void>((resolve) => this.#after(draws.below(pace.thinkMsMax), resolve));
      if (this.#loop.isOn) await this.#ask();
    }
  }

  async #ask(): Promise<void> {
    const { name, draws, pace, protocol, levels, recording } = this.#parts;
    this.#count += 1;
    // These protocols have no sessions, and do not remember the cluster or its revision. So each request is recorded as
    // a client of its own.
    const unique = `${name}.${this.#count}`;
    let drawn: ProtocolRequest | null = null;
    while (drawn === null)
      drawn = protocol(atSomeLevel(drawOperation(draws, this.#memory, unique), levels, draws));
    const request = drawn;
    const timeoutMs = draws.pick(pace.timeoutsMs);
    const driver = { call: () => this.#send(request, timeoutMs), resolved: () => {} };
    this.open = 1;
    const answer = await new RecordedCaller(unique, driver, recording)
      .ask(request.asked, timeoutMs + GRACE_MS)
      .finally(() => {
        this.open = 0;
      });
    if (answer?.type === 'written') this.#memory.told(answer.reply);
    if (answer?.type === 'answer' && isQueryResult(answer.result))
      this.#memory.shown(answer.revision, answer.result);
  }

  #send(request: ProtocolRequest, timeoutMs: number): Promise<Answer> {
    const { host, nodes, draws } = this.#parts;
    const node = draws.pick(nodes);
    return new Promise((resolve, reject) => {
      let hangUp: (() => void) | null = null;
      this.#after(timeoutMs + GRACE_MS, () => {
        reject(new QuorateError('TIMEOUT', 'no response in time', { outcome: 'unknown' }));
        if (hangUp !== null) this.#travel(host, node.id, hangUp);
      });
      this.#travel(host, node.id, () => {
        const { listening } = node;
        if (listening === null)
          return reject(new QuorateError('UNAVAILABLE', 'refused', { outcome: 'not-applied' }));
        const { self, handlers } = listening;
        const connection = new AbortController();
        hangUp = () => self.run(() => connection.abort());
        const respond = (settle: () => void): void => {
          self.openCalls -= 1;
          hangUp = null;
          if (self.isAlive) this.#travel(node.id, host, settle);
        };
        const nextTurn = (): Promise<void> =>
          new Promise((begin) => void self.clock.schedule(draws.pick(TURN_MS), () => begin()));
        const arrival = { node: handlers, caller: callerAt(host), address: host, timeoutMs, nextTurn };
        self.openCalls += 1;
        self.run(() => {
          request.serve({ ...arrival, signal: connection.signal }).then(
            (answer) => respond(() => resolve(answer)),
            (error: unknown) => respond(() => reject(error)),
          );
        });
      });
    });
  }

  #travel(from: string, to: string, arrive: () => void): void {
    const { kernel, network } = this.#parts.world;
    this.#after(network.weather.delayMs(from, to, kernel.now()), () => {
      if (!network.weather.isBlocked(from, to)) arrive();
    });
  }

  #after(delayMs: number, task: () => void): void {
    const { kernel } = this.#parts.world;
    kernel.schedule(delayMs, () => {
      kernel.promised();
      task();
    });
  }
}
