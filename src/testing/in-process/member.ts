/** One node of a test cluster, through its kills and restarts. */
import type { Millis } from '../../base/clock.ts';
import { FREE_PORT } from '../../server/config/bound-ports.ts';
import type { NodeSettings } from '../../server/config/settings.ts';
import type { NodeHost } from '../../server/host/node-host.ts';
import { bootstrapAndAwaitReady } from '../../server/node/bootstrap.ts';
import { openStderrLog } from '../../server/node/embedded-log.ts';
import type { RunningNode } from '../../server/node/node.ts';
import type { NodeRuntime } from '../../server/node/node-runtime.ts';
import { openNode } from '../../server/node/open-node.ts';
import { systemHost } from '../../server/node/system-host.ts';
import { readyStateOf } from '../../server/status/readiness.ts';
import type { QuorateError } from '../../wire/errors.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import type { Member, NodeState } from '../cluster/backend.ts';
import { TcpProxy } from './tcp-proxy.ts';

/** The heap belongs to the test, so the nodes do not watch it. The heap meter would also set flags of V8. */
const { openHeap: _openHeap, ...HOST }: NodeHost = systemHost;

export class LocalMember implements Member {
  readonly id: string;
  // The proxies solve two races for free ports: the nodes must know each other's addresses before they start,
  // and the address of a stopped node must not go to another test before the restart.
  readonly clientPort = new TcpProxy();
  readonly peerPort = new TcpProxy();
  /** See `NodeHost.extraPauseMs`. */
  extraPauseMs: () => Millis = () => 0;
  readonly #settingsOf: (member: LocalMember) => NodeSettings;
  #node: RunningNode | null = null;
  #peerIds: readonly string[] = [];
  #isolatedFrom: readonly string[] = [];
  #failure: QuorateError | null = null;

  /** `settingsOf` is called at each start, when the ports of all nodes are open. */
  constructor(id: string, settingsOf: (member: LocalMember) => NodeSettings) {
    this.id = id;
    this.#settingsOf = settingsOf;
  }

  get clientAddress(): string {
    return this.clientPort.address;
  }

  get state(): NodeState {
    return this.#node === null ? 'down' : 'running';
  }

  get failure(): QuorateError | null {
    return this.#failure;
  }

  get runtime(): NodeRuntime | null {
    return this.#node?.runtime ?? null;
  }

  async leaderId(): Promise<string | null> {
    const { runtime } = this;
    const leader = readyStateOf(runtime) === 'ready' ? (runtime?.loop.view.leader ?? null) : null;
    return leader === null ? null : nodeNameOf(leader);
  }

  async openPorts(): Promise<void> {
    await this.clientPort.open(FREE_PORT);
    await this.peerPort.open(FREE_PORT);
  }

  async start(): Promise<void> {
    const settings = this.#settingsOf(this);
    const behindProxies = { ...settings, clientListen: FREE_PORT, peerListen: FREE_PORT };
    const host = { ...HOST, extraPauseMs: () => this.extraPauseMs() };
    const node = await openNode(behindProxies, { log: await openStderrLog(settings), host });
    this.#node = node;
    this.#peerIds = settings.peers.map(({ id }) => id);
    void node.failed.then((error) => (this.#failure ??= error));
    node.isolateFrom(this.#isolatedFrom);
    this.clientPort.forwardTo(() => node.clientAddress);
    this.peerPort.forwardTo(() => node.peerAddress);
  }

  async bootstrap(): Promise<void> {
    if (this.#node !== null) await bootstrapAndAwaitReady(this.#node);
  }

  /** Keeps this node from dialing these peers, also after a restart. */
  isolateFrom(peers: readonly string[]): void {
    this.#isolatedFrom = peers;
    this.#node?.isolateFrom(peers);
  }

  /** Drops all connections before the node closes, so that no client or peer hears a goodbye. */
  async kill(): Promise<void> {
    const node = this.#node;
    this.#node = null;
    this.clientPort.disconnect();
    this.peerPort.disconnect();
    node?.isolateFrom(this.#peerIds);
    await node?.close();
  }

  async close(): Promise<void> {
    await Promise.all([this.kill(), this.clientPort.close(), this.peerPort.close()]);
  }
}
