/**
 * The one way in for all that happens on a peer connection. A frame passes two gates, which read all of it
 * first, so that a fork or a rollback is seen before the Raft messages of the same frame. `#route` then gives
 * each message to its owner:
 *
 *   frame ──► fork gate ──────────► rollback gate ─────────────► #route ──► the owner of each message type
 *             drops all from a      drops the Raft messages and the term
 *             different history     of an older copy of a directory
 */
import { unreachable } from '../../base/assert.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import type { ExpectedPeerIds, LinkWarning, PeerLinksHandlers } from '../../transport/index.ts';
import type {
  JoinRequest,
  LinkMessage,
  PeerHello,
  PeerMessage,
  PeerStatus,
} from '../../wire/messages/peer-protocol.ts';
import { memberId, nodeNameOf } from '../../wire/names/member-id.ts';
import { LEVEL_0_4 } from '../../wire/versions.ts';
import { type LoopMessage, notLeaderResult } from '../contract/loop-types.ts';
import type { Peers } from './peers.ts';

export class PeerRouter implements PeerLinksHandlers {
  readonly #peers: Peers;

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  onMessages(name: string, frame: readonly LinkMessage[]): void {
    const peers = this.#peers;
    const { peer, client } = peers.table.connectionTo(name);
    for (const message of frame) peers.trace('received', peer, message);
    // Treat a peer with another history as disconnected.
    if (peers.forks.receiveAndCheckFork(peer, frame)) {
      this.#unlink(peer, { closed: false });
      return peers.flush();
    }
    if (!peers.linked.has(peer)) this.#link(peer, client);
    const messages: LoopMessage[] = [];
    for (const message of peers.rollbacks.filter(peer, frame)) this.#route(peer, message, messages);
    // Post even an empty list, because another owner may have set one of the loop's timers.
    const runtime = peers.node.current.running;
    if (runtime === null) this.#rejectForwardedWrites(peer, messages);
    else runtime.post({ type: 'peerMessages', peer, messages });
  }

  #route(peer: MemberId, message: LinkMessage, forLoop: LoopMessage[]): void {
    const peers = this.#peers;
    const { current, host } = peers.node;
    switch (message.type) {
      case 'raft': // The loop's Raft core
        peers.metrics.recordReceived(peer, message.message, host.clock.now());
        return void forLoop.push(message);
      case 'arriving': // The loop's Raft core
      case 'forward': // The loop's WritePath
      case 'forwarded':
      case 'readIndex': // The loop's ReadPath
      case 'readIndexResponse':
      case 'space': // The loop's PressureTracker
        return void forLoop.push(message);
      case 'snapshotRequest':
      case 'snapshot':
      case 'partRequest':
      case 'part':
        return current.running?.snapshots.receive(peer, message);
      case 'logRegression':
        return current.running?.onLogRegressed(
          `${nodeNameOf(peer)} has acknowledged entries that are missing from this node's log`,
        );
      case 'stateDigest':
        return peers.states.receive(peer, message);
      case 'genesis':
      case 'initPoll':
      case 'initResponse':
      case 'initAgreed':
        return peers.bootstrapping.receive(nodeNameOf(peer), message);
      case 'joinRequest':
        return peers.members.handleForwardedJoin(message, current.serving);
      case 'adminRequest':
        if (message.task.type === 'report') return peers.relay.onRequest(peer, message, message.task.call);
        return peers.leaderRequests.onRequest(peer, message, message.task);
      case 'adminResponse': // The one that has not sent the request ignores its id.
        peers.relay.onResponse(peer, message);
        return peers.leaderRequests.onResponse(peer, message);
      case 'clockRequest':
      case 'clockResponse':
        return peers.clocks.receive(peer, message);
      case 'outline': // Already read by the fork gate
      case 'forked':
      case 'durableWrites': // Already read by the rollback gate
      case 'rememberedWrites':
      case 'admitted': // MemberSearch, but only on the connection of a join request
      case 'recoveredCluster':
      case 'peerStatus': // PeerPoller, but only through `onPeerStatus`
        return;
      default:
        return unreachable(message);
    }
  }

  /**
   * Responds to forwarded writes that arrive while no Raft core runs. The sender limits how many bytes of them
   * may be pending, so writes that never get a response would eventually block it.
   */
  #rejectForwardedWrites(peer: MemberId, messages: readonly LoopMessage[]): void {
    for (const { batch, requests } of messages.filter((each) => each.type === 'forward')) {
      this.#peers.sendNow(peer, { type: 'forwarded', batch, results: requests.map(notLeaderResult) });
    }
  }

  /** A join request and a peer status arrive instead of a hello, on a connection of their own. */
  onJoinRequest(request: JoinRequest, sender: ExpectedPeerIds): PeerMessage {
    return this.#peers.joinResponder.respond(request, sender);
  }

  onPeerStatus(status: PeerStatus): PeerStatus {
    return this.#peers.peerPoller.respond(status);
  }

  onWarning(warning: LinkWarning): void {
    this.#peers.search.onLinkWarning(warning);
  }

  onUp(name: string, hello: PeerHello): void {
    const peers = this.#peers;
    const { host, recentEvents, consoleOrigins } = peers.node;
    const peer = memberId(name, hello.incarnation);
    peers.table.add(name, { peer, client: hello.client });
    peers.members.onLinkUp(peer, hello.zone);
    const negotiatedLevel = peers.levels.linkUp(peer, hello.maxLevel);
    peers.search.setLinkFailure(name, null);
    consoleOrigins.addMember(name, hello.client);
    recentEvents.log.info({ event: 'link-up', peer: name }, 'link up');
    peers.metrics.recordLinkUp(name, hello.processId, host.clock.now());
    peers.forks.linkUp(peer);
    if (negotiatedLevel >= LEVEL_0_4) peers.clocks.linkUp(peer);
    peers.bootstrapping.linkUp(hello);
    this.#link(peer, hello.client);
  }

  onDown(name: string, reason: string): void {
    const peers = this.#peers;
    const peer = peers.table.remove(name);
    peers.forks.linkDown(peer);
    peers.members.onLinkDown(peer);
    peers.levels.linkDown(peer);
    peers.clocks.linkDown(peer);
    peers.node.recentEvents.log.info({ event: 'link-down', peer: name, reason }, 'link down');
    peers.bootstrapping.linkDown(name);
    this.#unlink(peer, { closed: reason === 'closed' });
  }

  /** Marks the peer as linked, and tells the owners behind the fork gate. */
  #link(peer: MemberId, client: string): void {
    const { table, rollbacks, node, leaderRequests } = this.#peers;
    table.linked.set(peer, client);
    rollbacks.linkUp(peer);
    node.current.running?.post({ type: 'peerUp', peer, client });
    leaderRequests.recheck();
  }

  #unlink(peer: MemberId, { closed }: { readonly closed: boolean }): void {
    const { table, relay, rollbacks, states, node, leaderRequests } = this.#peers;
    if (!table.linked.delete(peer)) return;
    relay.linkDown(peer);
    rollbacks.linkDown(peer);
    states.peerDown(peer);
    node.current.running?.snapshots.peerDown(peer);
    node.current.running?.post({ type: 'peerDown', peer, closed });
    leaderRequests.recheck();
  }
}
