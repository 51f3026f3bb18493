/**
 * One connection to a peer, from the handshake until it closes. The handshake is:
 *
 *   dialing node                                   accepting node
 *                           ──────── hello ───────► checks the hello, and closes any older connection to this peer
 *   checks the hello;       ◄─────── hello ────────
 *   the connection is up    ──────── ping ────────► the connection is up
 *
 * A node that does not accept a hello replies with `reject` and closes the connection. Messages are delivered
 * to the node only after the handshake.
 */

import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { copyFrame } from '../../wire/frames/frame.ts';
import {
  decodePeerFrame,
  encodeFragment,
  encodeTransientPeerFrame,
  peekFeatureLevels,
} from '../../wire/messages/peer-codec.ts';
import type { LinkMessage, PeerHello, PeerMessage } from '../../wire/messages/peer-protocol.ts';
import type { FrameSocket } from '../sockets/frame-socket.ts';
import { CLOSE_GOING_AWAY, CLOSE_POLICY, closeWith } from '../sockets/websocket-options.ts';
import type { FrameFragment } from './frame-pieces.ts';
import { FrameAssembler, MAX_UNFRAGMENTED_FRAME_BYTES, splitFrame } from './frame-pieces.ts';
import type { HandshakeRejected } from './handshake.ts';
import { HEALTHY_TICK_HEARTBEATS, handshakeTimeoutHeartbeats } from './link-tuning.ts';
import { Outbox } from './outbox.ts';
import type {
  ExpectedPeerIds,
  LinkCloseReason,
  LinkCounters,
  PeerLinkDeps,
  RejectMessage,
} from './peer-link-deps.ts';

type LinkPhase =
  | { readonly name: 'greeting' }
  /** We have accepted the peer, but do not know yet whether it accepts us. */
  | { readonly name: 'confirming'; readonly hello: PeerHello }
  | { readonly name: 'up'; readonly hello: PeerHello }
  | { readonly name: 'ended'; readonly hello: PeerHello | null };

/**
 * The size limit for frames that arrive before the peer's hello message is accepted. A hello has about a
 * hundred bytes. Larger frames are rejected without decoding, so that an unknown sender cannot waste memory
 * and CPU time.
 */
const HELLO_LIMITS = { maxFrameBytes: 64 * 1024 };

const PING: readonly PeerMessage[] = [{ type: 'ping' }];
const ARRIVING: readonly LinkMessage[] = [{ type: 'arriving' }];

interface PeerLinkParts {
  readonly socket: FrameSocket;
  readonly remote: ExpectedPeerIds;
  readonly owner: PeerLinkDeps<PeerLink>;
  readonly maxResponseHeartbeats: number;
}

export class PeerLink {
  readonly remote: ExpectedPeerIds;
  readonly counters: LinkCounters = {
    framesSent: 0,
    framesReceived: 0,
    bytesSent: 0,
    bytesReceived: 0,
    messagesSent: 0,
    messagesDropped: 0,
  };
  readonly #socket: FrameSocket;
  readonly #owner: PeerLinkDeps<PeerLink>;
  readonly #outbox: Outbox;
  readonly #partial: FrameAssembler;
  #phase: LinkPhase = { name: 'greeting' };
  #settingMismatches: readonly string[] = [];
  /**
   * How long to wait for the peer's next handshake message, in heartbeat intervals. The actual timeout is the
   * larger of this value and the idle timeout of an established connection.
   */
  #maxResponseHeartbeats: number;
  /**
   * 0 if a frame has arrived since the last tick. The interval in which it arrived then counts as one
   * heartbeat.
   */
  #missedHeartbeats = 0;
  #stalledHeartbeats = 0;
  #framesSinceTick = 0;

  constructor({ socket, remote, owner, maxResponseHeartbeats }: PeerLinkParts) {
    this.remote = remote;
    this.#maxResponseHeartbeats = maxResponseHeartbeats;
    this.#socket = socket;
    this.#owner = owner;
    this.#outbox = new Outbox(owner.tuning);
    this.#partial = new FrameAssembler(owner.maxFrameBytes);
    socket.on('message', (data, isBinary) => this.#onFrame(data, isBinary));
    socket.on('close', () => this.#markClosed('closed'));
    socket.on('error', (error) => this.#onSocketError(error));
    if (remote.dialed !== null) this.#sendFrame([owner.createHello(remote.dialed)]);
  }

  /** One warning message for each setting that differs between the two nodes. */
  get settingMismatches(): readonly string[] {
    return this.#settingMismatches;
  }

  /** The peer's hello message; null until this node has accepted it. */
  get hello(): PeerHello | null {
    return this.#phase.name === 'greeting' ? null : this.#phase.hello;
  }

  get isUp(): boolean {
    return this.#phase.name === 'up';
  }

  /** Whether the connection is up and has received a frame within about the last two ticks. */
  get isRecentlyActive(): boolean {
    return this.isUp && this.#missedHeartbeats <= 1 + HEALTHY_TICK_HEARTBEATS;
  }

  /** Whether no timeout is near and no large frame is arriving, so that the next tick may come later. */
  get isHealthy(): boolean {
    return this.isRecentlyActive && this.#stalledHeartbeats === 0 && !this.#partial.isIncomplete;
  }

  /** The unsent bytes in the outbox and in the socket's buffer. */
  get bufferedBytes(): number {
    return this.#outbox.bytes + this.#socket.bufferedAmount;
  }

  /** Queues the message until `flush`. Returns false if it was dropped. */
  send(message: PeerMessage): boolean {
    if (!this.isUp) return false;
    const queued = this.#outbox.push(message, this.#socket.bufferedAmount);
    if (queued === 'dropped') this.counters.messagesDropped += 1;
    if (queued === 'overflow') this.terminate('overflow');
    return queued === 'queued';
  }

  flush(): void {
    if (this.#outbox.bytes === 0 || !this.isUp) return;
    const stream = this.#outbox.bytes > MAX_UNFRAGMENTED_FRAME_BYTES ? this.#socket.stream : undefined;
    stream?.cork();
    for (const messages of this.#outbox.takeFrames()) this.#sendFrame(messages);
    stream?.uncork();
  }

  /**
   * Checks the timeouts, and sends a ping if the connection is idle. `heartbeats` is the planned time since
   * the last call. The timeouts add these up instead of reading the clock, so that a pause of this process is
   * not blamed on the peer.
   */
  tick(heartbeats: number): void {
    if (this.#hasEnded()) return;
    const { maxStalledHeartbeats, bufferedBytesHard } = this.#owner.tuning;
    this.#missedHeartbeats += this.#missedHeartbeats === 0 ? 1 : heartbeats;
    // `>` and not `>=`: the first tick may come right after the last frame, so it does not count as a full
    // interval.
    if (this.#missedHeartbeats > this.#maxMissedHeartbeats()) return this.terminate('silent');
    this.#stalledHeartbeats = this.bufferedBytes > bufferedBytesHard ? this.#stalledHeartbeats + 1 : 0;
    if (this.#stalledHeartbeats > maxStalledHeartbeats) return this.terminate('stalled');
    if (this.#partial.hasGrownSinceLastCall()) {
      // A large frame from the peer is still arriving, and the peer's heartbeats and responses are queued
      // behind it. Each node could therefore conclude that the other has failed. As a sign of life, send an
      // `arriving` message to the peer, and also deliver one to this node as if the peer had sent it.
      this.#sendFrame(ARRIVING);
      this.#owner.onMessages(this, ARRIVING);
    } else if (this.#phase.name !== 'greeting' && this.#framesSinceTick < heartbeats) {
      // Ping an idle connection, even while this node still waits for the last handshake message. The peer
      // considers the connection up as soon as it has sent that message, so its idle timeout is already
      // running.
      this.#sendFrame(PING);
    }
    this.#framesSinceTick = 0;
  }

  #maxMissedHeartbeats(): number {
    const usual = this.#owner.tuning.maxMissedHeartbeats * this.#owner.timeoutMultiplier();
    return this.isUp ? usual : Math.max(usual, this.#maxResponseHeartbeats);
  }

  /**
   * Destroys the socket without sending a close frame. Used when the peer is not reading, or when it must
   * notice the disconnect at once.
   */
  terminate(reason: LinkCloseReason): void {
    this.#markClosed(reason);
    this.#socket.terminate();
  }

  /** Sends the peer a `reject` message with the reason, and closes the connection. */
  reject(hello: PeerHello | null, rejection: HandshakeRejected): void {
    if (this.#phase.name === 'ended') return;
    const { code, message } = rejection;
    this.#sendFrame([{ type: 'reject', code, message }]);
    closeWith(this.#socket, CLOSE_POLICY, code);
    this.#owner.onPeerRejected(this, hello, rejection);
    this.#markClosed('rejected');
  }

  /** Sends the queued messages, and then closes the connection with a close frame. */
  stop(): void {
    this.flush();
    closeWith(this.#socket, CLOSE_GOING_AWAY, 'the node is stopping');
    this.#markClosed('stopping');
  }

  #onFrame(data: unknown, isBinary: boolean): void {
    if (this.#phase.name === 'ended') return;
    if (!isBinary || !isBytes(data)) return this.#closeAsInvalid('unexpected text frame');
    if (this.#phase.name === 'greeting') {
      this.#maxResponseHeartbeats = handshakeTimeoutHeartbeats(this.#owner.tuning, this.#missedHeartbeats);
    }
    this.#missedHeartbeats = 0;
    this.counters.framesReceived += 1;
    this.counters.bytesReceived += data.length;
    this.#decodeAndHandleFrame(data, 'whole');
  }

  #decodeAndHandleFrame(frame: Uint8Array, arrival: 'whole' | 'in pieces'): void {
    const decoded = decodePeerFrame(frame, this.#phase.name === 'greeting' ? HELLO_LIMITS : this.#owner);
    if (!decoded.ok) return this.#onUndecodableFrame(frame, decoded.reason);
    const messages = decoded.value;
    // Reject empty frames. Otherwise a sender could use them to keep resetting the handshake timeout.
    if (messages.length === 0) return this.#closeAsInvalid('empty frame');
    if (arrival === 'in pieces' && messages.some(isPiece)) {
      return this.#closeAsInvalid('a nested frame fragment');
    }
    let at = 0;
    while (!this.isUp) {
      const message = messages[at];
      if (message === undefined) return;
      if (this.#onHandshakeMessage(message) === 'ended') return;
      // Skip handshake messages. An ordinary message can also complete the handshake; that one must be
      // delivered.
      if (!this.isUp || message.type === 'hello') at += 1;
    }
    this.#deliver(at === 0 ? messages : messages.slice(at));
  }

  /** The first message of another version may have other fields, which is no fault of the peer. */
  #onUndecodableFrame(frame: Uint8Array, reason: string): void {
    const levels = this.#phase.name === 'greeting' ? peekFeatureLevels(frame, HELLO_LIMITS) : null;
    const rejection = levels === null ? null : this.#owner.checkLevels(this, levels);
    if (rejection === null) this.#closeAsInvalid(reason);
    else this.reject(null, rejection);
  }

  #onHandshakeMessage(message: PeerMessage): 'continue' | 'ended' {
    const isUnidentified = this.#phase.name === 'greeting' && this.remote.dialed === null;
    if (message.type === 'reject' && !isUnidentified) {
      this.#onRejectedByPeer(message);
    } else if (isUnidentified && message.type === 'joinRequest') {
      this.#respondAndClose(this.#owner.handleJoinRequest(this, message));
    } else if (isUnidentified && message.type === 'peerStatus') {
      this.#respondAndClose(this.#owner.handlePeerStatus(this, message));
    } else if (this.#phase.name === 'greeting' && message.type === 'hello') {
      this.#onHello(message);
    } else if (this.#phase.name === 'confirming' && message.type !== 'hello') {
      this.#becomeUp(this.#phase.hello);
    } else {
      this.#closeAsInvalid(`unexpected ${message.type} message in state ${this.#phase.name}`);
    }
    return this.#hasEnded() ? 'ended' : 'continue';
  }

  /**
   * Responds to a join request or a peer status, and closes the connection. These arrive instead of a hello,
   * because their sender may not be a member.
   */
  #respondAndClose(response: PeerMessage): void {
    this.#sendFrame([response]);
    closeWith(this.#socket, CLOSE_GOING_AWAY, 'request completed');
    this.#markClosed('closed');
  }

  #hasEnded(): boolean {
    return this.#phase.name === 'ended';
  }

  #onHello(hello: PeerHello): void {
    const verdict = this.#owner.checkHello(this, hello);
    if (!verdict.accept) return this.reject(hello, verdict);
    this.#settingMismatches = verdict.warnings;
    this.#owner.onSettingsMismatch(hello, verdict.warnings);
    if (this.remote.dialed !== null) {
      this.#sendFrame(PING);
      return this.#becomeUp(hello);
    }
    this.#phase = { name: 'confirming', hello };
    this.#owner.onHelloAccepted(this, hello);
    this.#sendFrame([this.#owner.createHello(hello.nodeId)]);
  }

  #becomeUp(hello: PeerHello): void {
    this.#phase = { name: 'up', hello };
    this.#owner.onUp(hello);
  }

  #deliver(messages: readonly PeerMessage[]): void {
    const payload = messages.every(isApplicationMessage) ? messages : messages.filter(isApplicationMessage);
    if (payload.length > 0) this.#owner.onMessages(this, payload);
    if (payload.length === messages.length) return;
    for (const message of messages) {
      if (message.type === 'reject') return this.#onRejectedByPeer(message);
      if (message.type === 'hello') return this.#closeAsInvalid('duplicate handshake');
      if (isPiece(message)) this.#onPiece(message);
    }
  }

  #onPiece(piece: FrameFragment): void {
    const frame = this.#partial.add(piece);
    if (frame === 'too large' || frame === 'too fragmented') {
      this.#closeAsInvalid(`multipart frame is ${frame}`);
    } else if (frame !== 'incomplete') {
      this.#decodeAndHandleFrame(frame, 'in pieces');
    }
  }

  #onRejectedByPeer(rejection: RejectMessage): void {
    if (this.#hasEnded()) return;
    this.#owner.onRejectedByPeer(this, rejection);
    closeWith(this.#socket, CLOSE_POLICY, rejection.code);
    this.#markClosed('rejected');
  }

  #closeAsInvalid(reason: string): void {
    if (this.#hasEnded()) return;
    this.#owner.onInvalidFrame(this, reason);
    closeWith(this.#socket, CLOSE_POLICY, `FRAME_INVALID: ${reason}`);
    this.#markClosed('invalid');
  }

  /**
   * Handles a socket error. Reports only WebSocket protocol violations. Other errors are ignored, because the
   * socket emits `close` after them.
   */
  #onSocketError(error: Error): void {
    if (this.#hasEnded() || !('code' in error) || !String(error.code).startsWith('WS_ERR_')) return;
    this.#owner.onInvalidFrame(this, error.message);
    this.#markClosed('invalid');
  }

  #markClosed(reason: LinkCloseReason): void {
    if (this.#phase.name === 'ended') return;
    const wasUp = this.isUp;
    this.#phase = { name: 'ended', hello: this.hello };
    this.#owner.onClosed(this, reason, wasUp);
  }

  #sendFrame(messages: readonly PeerMessage[]): void {
    const frame = encodeTransientPeerFrame(messages);
    if (frame.length <= MAX_UNFRAGMENTED_FRAME_BYTES) {
      return this.#sendEncoded(copyFrame(frame), messages.length);
    }
    for (const piece of splitFrame(frame).map(encodeFragment)) this.#sendEncoded(piece, 1);
  }

  #sendEncoded(frame: Uint8Array, messageCount: number): void {
    this.#framesSinceTick += 1;
    this.counters.framesSent += 1;
    this.counters.bytesSent += frame.length;
    this.counters.messagesSent += messageCount;
    this.#socket.send(frame);
  }
}

function isPiece(message: PeerMessage): message is FrameFragment {
  return message.type === 'piece';
}

function isApplicationMessage(message: PeerMessage): message is LinkMessage {
  const { type } = message;
  return type !== 'ping' && type !== 'piece' && type !== 'reject' && type !== 'hello';
}
