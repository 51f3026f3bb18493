/**
 * Asks the other nodes to admit this node to their cluster, or to report the current members. This node opens a
 * short-lived connection to every peer, even to peers that would normally dial this node. It sends `placeWanted`, and
 * the peer replies with `admitted` or `refuse` and closes the connection. The request is repeated after a pause, until
 * `stop` is called.
 */
import type { Membership } from '../../raft/contract/membership.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import { decodePeerFrame, encodePeerMessages } from '../../wire/messages/peer-codec.ts';
import type { Genesis, HistoryReport, PlaceWanted } from '../../wire/messages/peer-protocol.ts';
import { systemClock } from '../sockets/clock.ts';
import type { Clock } from '../sockets/clock.ts';
import { Dialler } from './dialler.ts';
import { dialWebSocket } from '../sockets/dial-socket.ts';
import type { FrameSocket } from '../sockets/frame-socket.ts';
import { linkTuning } from './link-tuning.ts';
import type { LinkTuning } from './link-tuning.ts';
import { addressesOf } from './peer-links-io.ts';
import type { PeerLinksOptions } from './peer-links-io.ts';
import { CLOSE_GOING_AWAY } from '../sockets/socket-options.ts';

/** The pause between two requests to the same node. Retrying sooner would only get the same refusal. */
const PAUSE_MS = 1_000;

export interface PlaceSeekerHandlers {
  /** Called when a peer answers that this node is a member of its cluster. */
  admitted(genesis: Genesis, membership: Membership, index: LogIndex): void;
  /** Called when a peer has refused the request or cannot decide it yet. */
  refused(peer: string, why: string, code: ErrorCode): void;
  /** Called when a peer answers that it has another history than this node. */
  reported(peer: string, report: HistoryReport): void;
  /** Called when the server at a peer's address responds, but is not that node's peer port. */
  foreign(peer: string, why: string): void;
}

export class PlaceSeeker {
  readonly #options: PeerLinksOptions;
  readonly #question: () => PlaceWanted;
  readonly #handlers: PlaceSeekerHandlers;
  readonly #clock: Clock;
  readonly #tuning: LinkTuning;
  readonly #diallers: readonly Dialler[];
  readonly #sockets = new Set<FrameSocket>();
  #isDone = false;

  constructor(options: PeerLinksOptions, question: () => PlaceWanted, handlers: PlaceSeekerHandlers) {
    this.#options = options;
    this.#question = question;
    this.#handlers = handlers;
    this.#clock = options.clock ?? systemClock;
    const patience = { backoffMinMs: PAUSE_MS, backoffMaxMs: PAUSE_MS };
    this.#tuning = linkTuning(options.heartbeatMs, { ...options.tuning, ...patience });
    const others = [...addressesOf(options.peers)].filter(([id]) => id !== options.self.nodeId);
    this.#diallers = others.map(([id, addresses]) => {
      const dialler: Dialler = new Dialler(
        {
          id,
          frameBytesMax: options.frameBytesMax,
          random: options.random,
          clock: this.#clock,
          dial: options.dial ?? dialWebSocket,
          tuning: this.#tuning,
        },
        addresses,
        {
          onOpen: (socket) => this.#ask(id, socket, dialler),
          onForeign: (_address, reason) => this.#handlers.foreign(id, reason),
        },
      );
      return dialler;
    });
  }

  start(): void {
    for (const dialler of this.#diallers) dialler.start();
  }

  stop(): void {
    this.#isDone = true;
    for (const dialler of this.#diallers) dialler.stop();
    for (const socket of this.#sockets) socket.terminate();
  }

  #ask(peer: string, socket: FrameSocket, dialler: Dialler): void {
    const answerMs = Math.max(PAUSE_MS, this.#tuning.dialTimeoutMs);
    const cancel = this.#clock.schedule(answerMs, () => socket.terminate());
    this.#sockets.add(socket);
    socket.on('message', (data) => this.#answered(peer, socket, data));
    socket.on('error', () => {});
    socket.on('close', () => {
      cancel();
      this.#sockets.delete(socket);
      dialler.redial();
    });
    socket.send(encodePeerMessages([this.#question()]));
  }

  #answered(peer: string, socket: FrameSocket, data: unknown): void {
    if (this.#isDone) return;
    const decoded = data instanceof Uint8Array ? decodePeerFrame(data, this.#options) : null;
    const [message] = decoded?.ok === true ? decoded.value : [];
    socket.close(CLOSE_GOING_AWAY);
    if (message?.type === 'admitted')
      this.#handlers.admitted(message.genesis, message.membership, message.index);
    if (message?.type === 'outline' || message?.type === 'forked') this.#handlers.reported(peer, message);
    if (message?.type === 'refuse') this.#handlers.refused(peer, message.message, message.code);
  }
}
