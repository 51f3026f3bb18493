/**
 * Asks the other nodes to admit this node to their cluster, or to report the current members. This node opens
 * a short-lived connection to every peer, even to peers that would normally dial this node. It sends
 * `joinRequest`, and the peer replies with `admitted` or `reject` and closes the connection. The request is
 * retried after a pause, until `stop` is called.
 */
import type { Clock } from '../../base/clock.ts';
import { systemClock } from '../../base/system-clock.ts';
import type { Membership } from '../../raft/contract/membership.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import { decodePeerFrame, encodePeerMessages } from '../../wire/messages/peer-codec.ts';
import type {
  Genesis,
  JoinRequest,
  LogHistoryMessage,
  NamedAddress,
} from '../../wire/messages/peer-protocol.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import { dialWebSocket } from '../sockets/dial-socket.ts';
import type { FrameSocket } from '../sockets/frame-socket.ts';
import { CLOSE_GOING_AWAY } from '../sockets/websocket-options.ts';
import { Dialer } from './dialer.ts';
import { type LinkTuning, linkTuning } from './link-tuning.ts';
import { groupAddressesByPeer, type PeerLinksOptions } from './peer-links-types.ts';

/** The pause between two requests to the same node. Retrying sooner would only get the same rejection. */
export const PAUSE_MS = 1_000;

export interface JoinRequesterHandlers {
  /** Called when a peer reports that this node is a member of its cluster. */
  onAdmitted(
    genesis: Genesis,
    membership: Membership,
    index: LogIndex,
    clients: readonly NamedAddress[],
  ): void;
  /** Called when a peer has rejected the request or cannot decide it yet. */
  onRejected(peer: string, reason: string, code: ErrorCode): void;
  /** Called when a peer reports that it has another history than this node. */
  onHistoryReport(peer: string, report: LogHistoryMessage): void;
  /** Called when the node at `address` reports that a recovered cluster has replaced this node's cluster. */
  onRecoveredCluster(address: Endpoint, genesis: Genesis): void;
  /** Called when the server at a peer's address responds, but is not that node's peer port. */
  onWrongServer(peer: string, reason: string, code: ErrorCode): void;
}

export class JoinRequester {
  readonly #options: PeerLinksOptions;
  readonly #createRequest: () => JoinRequest;
  readonly #handlers: JoinRequesterHandlers;
  readonly #clock: Clock;
  readonly #tuning: LinkTuning;
  readonly #diallers: readonly Dialer[];
  readonly #sockets = new Set<FrameSocket>();
  #isDone = false;

  constructor(options: PeerLinksOptions, createRequest: () => JoinRequest, handlers: JoinRequesterHandlers) {
    this.#options = options;
    this.#createRequest = createRequest;
    this.#handlers = handlers;
    this.#clock = options.clock ?? systemClock;
    const backoff = { minBackoffMs: PAUSE_MS, maxBackoffMs: PAUSE_MS };
    this.#tuning = linkTuning(options.heartbeatMs, { ...options.tuning, ...backoff });
    const others = [...groupAddressesByPeer(options.peers)].filter(([id]) => id !== options.self.nodeId);
    this.#diallers = others.map(([id, addresses]) => {
      const dialer: Dialer = new Dialer(
        {
          id,
          maxFrameBytes: options.maxFrameBytes,
          random: options.random,
          clock: this.#clock,
          dial: options.dial ?? dialWebSocket,
          tuning: this.#tuning,
        },
        addresses,
        {
          onOpen: (socket) => this.#sendRequest(id, socket, dialer),
          onWrongServer: (_address, reason, code) => this.#handlers.onWrongServer(id, reason, code),
        },
      );
      return dialer;
    });
  }

  start(): void {
    for (const dialer of this.#diallers) dialer.start();
  }

  stop(): void {
    this.#isDone = true;
    for (const dialer of this.#diallers) dialer.stop();
    for (const socket of this.#sockets) socket.terminate();
  }

  #sendRequest(peer: string, socket: FrameSocket, dialer: Dialer): void {
    const responseMs = Math.max(PAUSE_MS, this.#tuning.dialTimeoutMs);
    const cancel = this.#clock.schedule(responseMs, () => socket.terminate());
    this.#sockets.add(socket);
    socket.on('message', (data) => this.#onResponse(peer, socket, dialer.dialedAddress, data));
    socket.on('error', () => {});
    socket.on('close', () => {
      cancel();
      this.#sockets.delete(socket);
      dialer.redial();
    });
    socket.send(encodePeerMessages([this.#createRequest()]));
  }

  #onResponse(peer: string, socket: FrameSocket, address: Endpoint | null, data: unknown): void {
    if (this.#isDone) return;
    const decoded = isBytes(data) ? decodePeerFrame(data, this.#options) : null;
    const [message] = decoded?.ok === true ? decoded.value : [];
    socket.close(CLOSE_GOING_AWAY);
    if (message?.type === 'admitted') {
      this.#handlers.onAdmitted(message.genesis, message.membership, message.index, message.clients);
    }
    if (message?.type === 'outline' || message?.type === 'forked') {
      this.#handlers.onHistoryReport(peer, message);
    }
    if (message?.type === 'recoveredCluster' && address !== null) {
      this.#handlers.onRecoveredCluster(address, message.genesis);
    }
    if (message?.type === 'reject') this.#handlers.onRejected(peer, message.message, message.code);
  }
}
