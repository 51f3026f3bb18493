/**
 * The one way in for all that happens on a peer connection. A frame passes two gates, which read all of it
 * first, so that a fork or a rollback is seen before the Raft messages of the same frame. `#route` then gives
 * each message to its owner:
 *
 *   frame ──► fork gate ──────────► rollback gate ─────────────► #route ──► the owner of each message type
 *             drops all from a      drops the Raft messages of
 *             different history     an older copy of a directory
 */
import { unreachable } from '../../base/assert.ts';
import type { DecisionLogger } from '../../raft/contract/io.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import type { PeerHello, PeerMessage, PeerMessageOf } from '../../wire/messages/peer-protocol.ts';
import { memberId, nodeNameOf } from '../../wire/names/member-id.ts';
import { LEVEL_0_4 } from '../../wire/versions.ts';
import { type LoopMessage, notLeaderResult } from '../contract/loop-types.ts';
import { createDecisionLogger } from '../host/logger.ts';
import type { StateComparison } from '../maintenance/integrity/state-comparison.ts';
import type { PeerMetrics } from '../metrics/peer-metrics.ts';
import type { BootstrapRunner } from './bootstrap/bootstrap-runner.ts';
import type { ForkDetector } from './divergence/fork-detector.ts';
import type { RollbackDetector } from './divergence/rollback-detector.ts';
import type { MemberSearch } from './member-search.ts';
import type { ClusterMembers } from './members/cluster-members.ts';
import type { LeaderRequests } from './members/leader-requests.ts';
import type { SupportedFeatureLevels } from './members/supported-feature-levels.ts';
import type { PeerTable } from './peer-table.ts';
import { tracePeerMessage } from './peer-trace.ts';
import type { PeersDeps } from './peers-deps.ts';
import type { Relay } from './relay.ts';
import type { VoterClocks } from './voter-clocks.ts';

/** The parts that last as long as the peer connections. The other owners belong to the runtime. */
export interface MessageOwners {
  readonly table: PeerTable;
  readonly forks: ForkDetector;
  readonly rollbacks: RollbackDetector;
  readonly states: StateComparison;
  readonly bootstrapping: BootstrapRunner;
  readonly members: ClusterMembers;
  readonly search: MemberSearch;
  readonly levels: SupportedFeatureLevels;
  readonly leaderRequests: LeaderRequests;
  readonly relay: Relay;
  readonly clocks: VoterClocks;
  readonly metrics: PeerMetrics;
  send(peer: MemberId, message: PeerMessage): void;
  flush(): void;
}

export class PeerRouter {
  readonly #owners: MessageOwners;
  readonly #node: PeersDeps;
  readonly #trace: DecisionLogger | undefined;

  constructor(owners: MessageOwners, node: PeersDeps) {
    this.#owners = owners;
    this.#node = node;
    this.#trace = createDecisionLogger('trace', node.recentEvents.log);
  }

  onMessages(name: string, frame: readonly PeerMessage[]): void {
    const owners = this.#owners;
    const { current } = this.#node;
    const trace = this.#trace;
    const { peer, client } = owners.table.connectionTo(name);
    const { linked } = owners.table;
    if (trace !== undefined) for (const message of frame) tracePeerMessage(trace, 'received', peer, message);
    // For the rest of this node, a peer with another history is not connected.
    if (owners.forks.receiveAndCheckFork(peer, frame)) {
      if (linked.delete(peer)) this.#onUnlinked(peer, { closed: false });
      return owners.flush();
    }
    if (!linked.has(peer)) {
      linked.set(peer, client);
      this.#onLinked(peer, client);
    }
    const messages: LoopMessage[] = [];
    for (const message of owners.rollbacks.filter(peer, frame)) this.#route(peer, message, messages);
    // The loop gets its messages in one event. Even without any, its turn does what the others have left due.
    current.running?.post({ type: 'peerMessages', peer, messages });
  }

  #route(peer: MemberId, message: PeerMessage, forLoop: LoopMessage[]): void {
    const owners = this.#owners;
    const { current, host } = this.#node;
    const runtime = current.running;
    switch (message.type) {
      // The Raft core, in the loop.
      case 'raft':
        owners.metrics.recordReceived(peer, message.message, host.clock.now());
        return void forLoop.push(message);
      case 'arriving':
        return void forLoop.push(message);

      // The loop's write path.
      case 'forward':
        return runtime === null ? this.#rejectWrites(peer, message) : void forLoop.push(message);
      case 'forwarded':
        return void forLoop.push(message);

      // The loop's read path.
      case 'readIndex':
      case 'readIndexResponse':
        return void forLoop.push(message);

      // The loop's tracker of disk and memory pressure.
      case 'space':
        return void forLoop.push(message);

      case 'snapshotRequest':
      case 'snapshot':
      case 'partRequest':
      case 'part':
        return runtime?.snapshots.receive(peer, message);

      case 'logRegression':
        return runtime?.onLogRegressed(
          `${nodeNameOf(peer)} has acknowledged entries that are missing from this node's log`,
        );

      case 'stateDigest':
        return owners.states.receive(peer, message);

      case 'genesis':
      case 'initPoll':
      case 'initResponse':
      case 'initAgreed':
        return owners.bootstrapping.receive(nodeNameOf(peer), message);

      case 'joinRequest':
        return owners.members.handleForwardedJoin(message, current.serving);

      case 'adminRequest':
        return message.task.type === 'report'
          ? owners.relay.onRequest(peer, message, message.task.call)
          : owners.leaderRequests.onRequest(peer, message, message.task);
      // Only the one that has sent the request knows its id.
      case 'adminResponse':
        owners.relay.onResponse(peer, message);
        return owners.leaderRequests.onResponse(peer, message);

      case 'clockRequest':
      case 'clockResponse':
        return owners.clocks.receive(peer, message);

      // The fork gate has read these.
      case 'outline':
      case 'forked':
        return;

      // The rollback gate has read these.
      case 'durableWrites':
      case 'rememberedWrites':
        return;

      // These are exchanged instead of a hello, by members/join-scheduler.ts and members/peer-poller.ts.
      case 'admitted':
      case 'recoveredCluster':
      case 'peerStatus':
        return;

      // The transport keeps these to itself (transport/peers/peer-link.ts).
      case 'hello':
      case 'reject':
      case 'ping':
      case 'piece':
        return;

      default:
        return unreachable(message);
    }
  }

  /**
   * Responds to forwarded writes that arrive while no Raft core runs. The sender limits how many bytes of them
   * may be pending, so writes that never get a response would eventually block it.
   */
  #rejectWrites(peer: MemberId, { batch, requests }: PeerMessageOf<'forward'>): void {
    const owners = this.#owners;
    owners.send(peer, { type: 'forwarded', batch, results: requests.map(() => notLeaderResult()) });
    owners.flush();
  }

  onLinkUp(name: string, hello: PeerHello): void {
    const owners = this.#owners;
    const { host, recentEvents, consoleOrigins } = this.#node;
    const peer = memberId(name, hello.incarnation);
    owners.table.add(name, { peer, client: hello.client });
    owners.members.onLinkUp(peer, hello.zone);
    const negotiatedLevel = owners.levels.linkUp(peer, hello.maxLevel);
    owners.search.setLinkFailure(name, null);
    consoleOrigins.addMember(name, hello.client);
    recentEvents.log.info({ event: 'link-up', peer: name }, 'link up');
    owners.metrics.recordLinkUp(name, hello.processId, host.clock.now());
    owners.forks.linkUp(peer);
    if (negotiatedLevel >= LEVEL_0_4) owners.clocks.linkUp(peer);
    owners.bootstrapping.linkUp(hello);
    this.#onLinked(peer, hello.client);
  }

  onLinkDown(name: string, reason: string): void {
    const owners = this.#owners;
    const { recentEvents } = this.#node;
    const { peer } = owners.table.connectionTo(name);
    const wasLinked = owners.table.remove(name);
    owners.forks.linkDown(peer);
    owners.members.onLinkDown(peer);
    owners.levels.linkDown(peer);
    owners.clocks.linkDown(peer);
    recentEvents.log.info({ event: 'link-down', peer: name, reason }, 'link down');
    owners.bootstrapping.linkDown(name);
    if (wasLinked) this.#onUnlinked(peer, { closed: reason === 'closed' });
  }

  /** Tells the owners behind the fork gate that the peer's messages now reach them. */
  #onLinked(peer: MemberId, client: string): void {
    const owners = this.#owners;
    const { current } = this.#node;
    owners.rollbacks.linkUp(peer);
    current.running?.post({ type: 'peerUp', peer, client });
    owners.leaderRequests.recheck();
  }

  #onUnlinked(peer: MemberId, { closed }: { readonly closed: boolean }): void {
    const owners = this.#owners;
    const { current } = this.#node;
    owners.relay.linkDown(peer);
    owners.rollbacks.linkDown(peer);
    owners.states.peerDown(peer);
    current.running?.snapshots.peerDown(peer);
    current.running?.post({ type: 'peerDown', peer, closed });
    owners.leaderRequests.recheck();
  }
}
