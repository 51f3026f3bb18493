/**
 * Carries the calls of a client machine to the adapters of a node. A request and its response each take the
 * network's delay, and are lost if the link is blocked when they arrive. Sockets, HTTP parsing and HTTP/2 are
 * not simulated.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { addressPrincipal } from '../../../../src/wire/names/client-address.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { ClientContext } from '../recording/simulated-client.ts';
import type { IncomingRequest } from './protocol.ts';

/**
 * How much longer than a request's timeout the client waits, so that it can get the node's own timeout error.
 */
export const TIMEOUT_GRACE_MS = 100;
/** How long the adapter may wait for its share of the event loop. Other requests are applied meanwhile. */
const TURN_MS = [0, 0, 1, 20];

export class NodeCaller {
  readonly #host: string;
  readonly #world: ClientContext;
  readonly #draws: RandomStream;

  /** `host` is the machine that the client runs on. */
  constructor(host: string, world: ClientContext, draws: RandomStream) {
    this.#host = host;
    this.#world = world;
    this.#draws = draws;
  }

  /** Runs `serve` in the process of `node`. */
  call<T>(
    node: SimulatedNode,
    timeoutMs: number,
    serve: (arrival: IncomingRequest) => Promise<T>,
  ): Promise<T> {
    const host = this.#host;
    return new Promise((resolve, reject) => {
      let hangUp: (() => void) | null = null;
      this.#after(timeoutMs + TIMEOUT_GRACE_MS, () => {
        reject(new QuorateError('TIMEOUT', 'no response in time', { outcome: 'unknown' }));
        if (hangUp !== null) this.#transmit(host, node.id, hangUp);
      });
      this.#transmit(host, node.id, () => {
        const { listening } = node;
        if (listening === null) {
          return reject(new QuorateError('UNAVAILABLE', 'connection refused', { outcome: 'not-applied' }));
        }
        const { self, handlers, authentication } = listening;
        const connection = new AbortController();
        hangUp = () => self.run(() => connection.abort());
        const respond = (settle: () => void): void => {
          self.openCalls -= 1;
          hangUp = null;
          if (self.isAlive) this.#transmit(node.id, host, settle);
        };
        const nextTurn = (): Promise<void> =>
          new Promise((begin) => void self.clock.schedule(this.#draws.pick(TURN_MS), () => begin()));
        const arrival = {
          node: handlers,
          principal: addressPrincipal(host),
          credential: '',
          authentication,
          address: host,
          timeoutMs,
          nextTurn,
        };
        self.openCalls += 1;
        self.run(() => {
          serve({ ...arrival, signal: connection.signal }).then(
            (response) => respond(() => resolve(response)),
            (error: unknown) => respond(() => reject(error)),
          );
        });
      });
    });
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#after(delayMs, resolve));
  }

  #transmit(from: string, to: string, arrive: () => void): void {
    const { kernel, network } = this.#world;
    this.#after(network.conditions.randomLatencyMs(from, to, kernel.now()), () => {
      if (!network.conditions.isBlocked(from, to)) arrive();
    });
  }

  #after(delayMs: number, task: () => void): void {
    const { kernel } = this.#world;
    kernel.schedule(delayMs, () => {
      kernel.expectMicrotasks();
      task();
    });
  }
}
