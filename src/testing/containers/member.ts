/** One node of a container cluster. It is asked through the control port of its host. */
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';

import { messageOf } from '../../base/thrown.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { Member, NodeState } from '../cluster/backend.ts';
import type { NodeContainer } from './node-container.ts';
import type { Pod } from './pod.ts';

const RESPONSE_TIMEOUT_MS = 5_000;
const FAILURE_LOG_LINES = 10;

export class ContainerMember implements Member {
  readonly id: string;
  readonly clientAddress: string;
  /** Why the last request to the node has failed; null if it has not. */
  lastProblem: string | null = null;
  readonly #controlAddress: string;
  readonly #node: NodeContainer;
  #shouldRun = false;
  #failure: QuorateError | null = null;

  constructor(node: NodeContainer, pod: Pod) {
    this.id = node.id;
    this.clientAddress = pod.clientAddress;
    this.#controlAddress = pod.controlAddress;
    this.#node = node;
  }

  get state(): NodeState {
    return this.#node.proof.state;
  }

  get failure(): QuorateError | null {
    if (!this.#shouldRun || this.#node.alive) return this.#failure;
    const log = this.#node.log.slice(-FAILURE_LOG_LINES).join(' ');
    return new QuorateError('UNAVAILABLE', `its container exited: ${log}`);
  }

  async leaderId(): Promise<string | null> {
    if ((await this.#ask('GET', '/readyz')) === null) return null;
    const status = await this.#ask('GET', '/v1/status');
    const { leader = null }: { leader?: string | null } = JSON.parse(status ?? '{}');
    return leader;
  }

  /** The nodes are known to be new, so they need not wait for the greeting of an older cluster. */
  async bootstrap(): Promise<boolean> {
    return (await this.#ask('POST', '/v1/init?minUptimeMs=0')) !== null;
  }

  async start(): Promise<void> {
    await this.#node.launch();
    this.#shouldRun = true;
  }

  async kill(): Promise<void> {
    this.expectEnd();
    if (this.#node.alive) await this.#node.kill9();
  }

  /** From now on, the end of the container is not a failure. An earlier failure is kept. */
  expectEnd(): void {
    this.#failure = this.failure;
    this.#shouldRun = false;
  }

  async pause(): Promise<void> {
    if (this.state === 'down') {
      const hint = 'call restart(node) or heal() first';
      throw invalidArgumentError(`${this.id} was killed, so it cannot be paused`, hint);
    }
    if (this.state === 'running') await this.#node.pause();
  }

  async resume(): Promise<void> {
    await this.#node.resume();
  }

  /** Returns the body of a successful response, or null. Does not use `fetch`, which tests often replace. */
  async #ask(method: 'GET' | 'POST', target: string): Promise<string | null> {
    const options = {
      method,
      agent: false,
      timeout: RESPONSE_TIMEOUT_MS,
      headers: { 'quorate-request': '1' },
    };
    const url = `http://${this.#controlAddress}${target}`;
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const sent = request(url, options, resolve);
        sent
          .on('timeout', () => sent.destroy(new Error('request timed out')))
          .on('error', reject)
          .end();
      });
      const body = await text(response);
      if (response.statusCode !== 200) throw new Error(body.trim());
      this.lastProblem = null;
      return body;
    } catch (error) {
      this.lastProblem = `${this.id} at ${this.#controlAddress}: ${messageOf(error)}`;
      return null;
    }
  }
}
