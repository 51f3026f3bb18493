/** One node of a test cluster, through its kills and restarts. */
import { FREE_PORT } from '../server/config/bound-ports.ts';
import type { NodeSettings } from '../server/config/settings.ts';
import { openStderrLog } from '../server/node/embedded-log.ts';
import type { NodeHost } from '../server/runtime/host/node-host.ts';
import { isCoreReady } from '../server/node/describe-node.ts';
import { machineHost } from '../server/node/machine-host.ts';
import type { RunningNode } from '../server/node/node.ts';
import { openNode } from '../server/node/open-node.ts';
import type { QuorateError } from '../wire/errors.ts';
import { nodeNameOf } from '../wire/names/member-id.ts';
import type { TestNode } from './contract.ts';
import { Relay } from './relay.ts';

/** The heap belongs to the test, so the nodes do not watch it. The heap meter would also set flags of V8. */
const { openHeap: _openHeap, ...HOST }: NodeHost = machineHost;

export class Member {
  readonly id: string;
  readonly clientPort = new Relay();
  readonly peerPort = new Relay();
  #node: RunningNode | null = null;
  #peerIds: readonly string[] = [];
  #cutOffFrom: readonly string[] = [];
  #failure: QuorateError | null = null;

  constructor(id: string) {
    this.id = id;
  }

  get isRunning(): boolean {
    return this.#node !== null;
  }

  /** The error with which the node has stopped by itself; null if it has not. */
  get failure(): QuorateError | null {
    return this.#failure;
  }

  /** The name of the leader that this node follows or is; null unless the node is ready. */
  get leaderId(): string | null {
    const core = this.#node?.core ?? null;
    const leader = isCoreReady(core) ? (core?.loop.view.leader ?? null) : null;
    return leader === null ? null : nodeNameOf(leader);
  }

  /** Opens the ports, and returns the node as a test sees it. */
  async openPorts(): Promise<TestNode> {
    await this.clientPort.open();
    await this.peerPort.open();
    const { address } = this.clientPort;
    const isRunning = (): boolean => this.isRunning;
    return {
      id: this.id,
      url: `quorate://${address}`,
      consoleUrl: `http://${address}/`,
      get isRunning() {
        return isRunning();
      },
    };
  }

  async start(settings: NodeSettings): Promise<RunningNode> {
    const behindRelays = { ...settings, clientListen: FREE_PORT, peerListen: FREE_PORT };
    const node = await openNode(behindRelays, { log: await openStderrLog(settings), host: HOST });
    this.#node = node;
    this.#peerIds = settings.peers.map(({ id }) => id);
    void node.failed.then((error) => (this.#failure ??= error));
    node.cutOff(this.#cutOffFrom);
    this.clientPort.forwardTo(node.clientAddress);
    this.peerPort.forwardTo(node.peerAddress);
    return node;
  }

  /** Keeps this node from dialling these peers, also after a restart. */
  cutOff(peers: readonly string[]): void {
    this.#cutOffFrom = peers;
    this.#node?.cutOff(peers);
  }

  /** Cuts all connections before the node closes, so that no client or peer hears a goodbye. */
  async kill(): Promise<void> {
    const node = this.#node;
    this.#node = null;
    this.clientPort.disconnect();
    this.peerPort.disconnect();
    node?.cutOff(this.#peerIds);
    await node?.close();
  }

  async close(): Promise<void> {
    await Promise.all([this.kill(), this.clientPort.close(), this.peerPort.close()]);
  }
}
