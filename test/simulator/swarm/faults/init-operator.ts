/**
 * Runs `init` as an operator does: at one initial member, and again at the next until it has succeeded once.
 */
import type { RunningNode } from '../../../../src/server/node/node.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

/**
 * Each request lasts longer than the pause before the next, so that two of them overlap when bootstrapping is
 * slow.
 */
const RETRY_MS = 500;
const TIMEOUT_MS = 2_000;

export class InitOperator {
  readonly #kernel: Kernel;
  readonly #initialMembers: readonly SimulatedNode[];
  readonly #onSuccess: (cluster: string) => void;
  /** The requests without a response, each with the process that has it. */
  readonly #open = new Set<{ readonly node: SimulatedNode; readonly process: RunningNode | null }>();
  #hasSucceeded = false;

  /** `onSuccess` is called with the cluster id of each successful request. */
  constructor(
    kernel: Kernel,
    initialMembers: readonly SimulatedNode[],
    onSuccess: (cluster: string) => void,
  ) {
    this.#kernel = kernel;
    this.#initialMembers = initialMembers;
    this.#onSuccess = onSuccess;
  }

  /** Whether a cluster may begin now. */
  get isRunning(): boolean {
    return !this.#hasSucceeded || [...this.#open].some(({ node, process }) => node.running === process);
  }

  retryInitUntilSuccess(turn: number): void {
    const node = this.#initialMembers[turn % this.#initialMembers.length];
    if (this.#hasSucceeded || node === undefined) return;
    this.sendInit(node);
    this.#kernel.schedule(RETRY_MS, () => this.retryInitUntilSuccess(turn + 1));
  }

  /**
   * Sends one request. Returns false if the node is down, or if an operator would know that `init` has
   * succeeded.
   */
  sendInit(node: SimulatedNode): boolean {
    if (this.#hasSucceeded || !node.isRunning) return false;
    const request = { node, process: node.running };
    this.#open.add(request);
    node.init({ timeoutMs: TIMEOUT_MS, minUptimeMs: 0 }, (cluster) => {
      if (cluster !== null) this.#onSuccess(cluster);
      this.#hasSucceeded ||= cluster !== null;
      this.#open.delete(request);
    });
    return true;
  }
}
