/**
 * One connection to a peer, from the handshake until it closes. The handshake is:
 *
 *   dialling node                                   accepting node
 *                           ──────── hello ───────► checks the hello, and closes any older connection to this peer
 *   checks the hello;       ◄─────── hello ────────
 *   the connection is up    ──────── ping ────────► the connection is up
 *
 * A node that does not accept a hello replies with `refuse` and closes the connection. Messages are delivered to the
 * node only after the handshake.
 */
import { decodePeerFrame, encodePeerMessages } from '../../wire/messages/peer-codec.ts';
import type { PeerHello, PeerMessage, PlaceWanted } from '../../wire/messages/peer-protocol.ts';
import { inPieces, PartialFrame, WHOLE_FRAME_BYTES_MAX } from './frame-pieces.ts';
import type { Piece } from './frame-pieces.ts';
import type { FrameSocket } from '../sockets/frame-socket.ts';
import type { Refused } from './handshake.ts';
import type { LinkCounters, LinkEnd, LinkOwner, OtherEnd, Refusal } from './link-owner.ts';
import { answerHeartbeats } from './link-tuning.ts';
import { Outbox } from './outbox.ts';
import { CLOSE_GOING_AWAY, CLOSE_POLICY, closeWith } from '../sockets/socket-options.ts';

type Phase =
  | { readonly name: 'greeting' }
  /** We have accepted the peer, but do not know yet whether it accepts us. */
  | { readonly name: 'confirming'; readonly hello: PeerHello }
  | { readonly name: 'up'; readonly hello: PeerHello }
  | { readonly name: 'ended'; readonly hello: PeerHello | null };

/**
 * The size limit for frames that arrive before the peer's hello message is accepted. A hello has about a hundred bytes.
 * Larger frames are rejected without decoding, so that an unknown sender cannot waste memory and CPU time.
 */
const GREETING = { frameBytesMax: 64 * 1024 };

const PING: readonly PeerMessage[] = [{ type: 'ping' }];
const ARRIVING: readonly PeerMessage[] = [{ type: 'arriving' }];

interface PeerLinkParts {
  readonly socket: FrameSocket;
  readonly other: OtherEnd;
  readonly owner: LinkOwner<PeerLink>;
  readonly answerTicksMax: number;
}

export class PeerLink {
  readonly other: OtherEnd;
  readonly counters: LinkCounters = {
    framesSent: 0,
    framesReceived: 0,
    bytesSent: 0,
    bytesReceived: 0,
    messagesSent: 0,
    messagesReceived: 0,
    messagesDropped: 0,
  };
  readonly #socket: FrameSocket;
  readonly #owner: LinkOwner<PeerLink>;
  readonly #outbox: Outbox;
  readonly #partial: PartialFrame;
  #phase: Phase = { name: 'greeting' };
  #settingsDiffer: readonly string[] = [];
  /**
   * How long to wait for the peer's next handshake message, in heartbeat intervals. The actual timeout is the larger of
   * this value and the idle timeout of an established connection.
   */
  #answerTicksMax: number;
  #silentTicks = 0;
  #stalledTicks = 0;
  #sentSinceTick = false;

  constructor({ socket, other, owner, answerTicksMax }: PeerLinkParts) {
    this.other = other;
    this.#answerTicksMax = answerTicksMax;
    this.#socket = socket;
    this.#owner = owner;
    this.#outbox = new Outbox(owner.tuning);
    this.#partial = new PartialFrame(owner.frameBytesMax);
    socket.on('message', (data, isBinary) => this.#received(data, isBinary));
    socket.on('close', () => this.#end('closed'));
    socket.on('error', (error) => this.#broken(error));
    if (other.dialled !== null) this.#sendFrame([owner.helloTo(other.dialled)]);
  }

  /** One warning message for each setting that differs between the two nodes. */
  get settingsDiffer(): readonly string[] {
    return this.#settingsDiffer;
  }

  /** The peer's hello message; null until this node has accepted it. */
  get hello(): PeerHello | null {
    return this.#phase.name === 'greeting' ? null : this.#phase.hello;
  }

  get isUp(): boolean {
    return this.#phase.name === 'up';
  }

  /** Whether the connection is up and has received a frame within about the last heartbeat interval. */
  get isLively(): boolean {
    return this.isUp && this.#silentTicks <= 1;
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
    if (queued === 'overflow') this.cut('overflow');
    return queued === 'queued';
  }

  flush(): void {
    if (!this.isUp) return;
    for (const messages of this.#outbox.take()) this.#sendFrame(messages);
  }

  /**
   * Checks the timeouts, and sends a ping if the connection is idle. Called once per heartbeat interval. The idle
   * timeout counts these calls instead of elapsed time, so that a pause of this process is not blamed on the peer.
   */
  tick(): void {
    if (this.#hasEnded()) return;
    const { stalledHeartbeatsMax, bufferedBytesHard } = this.#owner.tuning;
    this.#silentTicks += 1;
    // `>` and not `>=`: the first tick may come right after the last frame, so it does not count as a full interval.
    if (this.#silentTicks > this.#silentTicksMax()) return this.cut('silent');
    this.#stalledTicks = this.bufferedBytes > bufferedBytesHard ? this.#stalledTicks + 1 : 0;
    if (this.#stalledTicks > stalledHeartbeatsMax) return this.cut('stalled');
    if (this.#partial.takeGrowth()) {
      // A large frame from the peer is still arriving, and the peer's heartbeats and replies are queued behind it. Each
      // node could therefore conclude that the other has failed. As a sign of life, send an `arriving` message to the
      // peer, and also deliver one to this node as if the peer had sent it.
      this.#sendFrame(ARRIVING);
      this.#owner.messages(this, ARRIVING);
    } else if (this.#phase.name !== 'greeting' && !this.#sentSinceTick) {
      // Ping an idle connection, even while this node still waits for the last handshake message. The peer considers
      // the connection up as soon as it has sent that message, so its idle timeout is already running.
      this.#sendFrame(PING);
    }
    this.#sentSinceTick = false;
  }

  #silentTicksMax(): number {
    const usual = this.#owner.tuning.silentHeartbeatsMax * this.#owner.patience();
    return this.isUp ? usual : Math.max(usual, this.#answerTicksMax);
  }

  /**
   * Destroys the socket without sending a close frame. Used when the peer is not reading, or when it must notice the
   * disconnect at once.
   */
  cut(reason: LinkEnd): void {
    this.#end(reason);
    this.#socket.terminate();
  }

  /** Sends the peer a `refuse` message with the reason, and closes the connection. */
  refuse(hello: PeerHello, refusal: Refused): void {
    if (this.#phase.name === 'ended') return;
    const { code, message } = refusal;
    this.#sendFrame([{ type: 'refuse', code, message }]);
    closeWith(this.#socket, CLOSE_POLICY, code);
    this.#owner.refused(hello, refusal);
    this.#end('refused');
  }

  /** Sends the queued messages, and then closes the connection with a close frame. */
  stop(): void {
    this.flush();
    closeWith(this.#socket, CLOSE_GOING_AWAY, 'the node is stopping');
    this.#end('stopping');
  }

  #received(data: unknown, isBinary: boolean): void {
    if (this.#phase.name === 'ended') return;
    if (!isBinary || !(data instanceof Uint8Array)) return this.#invalid('a text frame');
    if (this.#phase.name === 'greeting') {
      this.#answerTicksMax = answerHeartbeats(this.#owner.tuning, this.#silentTicks);
    }
    this.#silentTicks = 0;
    this.counters.framesReceived += 1;
    this.counters.bytesReceived += data.length;
    this.#read(data, 'whole');
  }

  #read(frame: Uint8Array, came: 'whole' | 'in pieces'): void {
    const decoded = decodePeerFrame(frame, this.#phase.name === 'greeting' ? GREETING : this.#owner);
    if (!decoded.ok) return this.#invalid(decoded.reason);
    const messages = decoded.value;
    // Reject empty frames. Otherwise a sender could use them to keep resetting the handshake timeout.
    if (messages.length === 0) return this.#invalid('a frame without a message');
    if (came === 'in pieces' && messages.some(isPiece)) return this.#invalid('pieces within pieces');
    this.counters.messagesReceived += messages.length;
    let place = 0;
    while (!this.isUp) {
      const message = messages[place];
      if (message === undefined) return;
      if (this.#handshake(message) === 'ended') return;
      // Skip handshake messages. An ordinary message can also complete the handshake; that one must be delivered.
      if (!this.isUp || message.type === 'hello') place += 1;
    }
    this.#deliver(place === 0 ? messages : messages.slice(place));
  }

  #handshake(message: PeerMessage): 'going on' | 'ended' {
    const isStranger = this.#phase.name === 'greeting' && this.other.dialled === null;
    if (message.type === 'refuse' && !isStranger) this.#told(message);
    else if (isStranger && message.type === 'placeWanted') this.#asked(message);
    else if (this.#phase.name === 'greeting' && message.type === 'hello') this.#greeted(message);
    else if (this.#phase.name === 'confirming' && message.type !== 'hello') this.#becomeUp(this.#phase.hello);
    else this.#invalid(`${message.type} while ${this.#phase.name}`);
    return this.#hasEnded() ? 'ended' : 'going on';
  }

  /**
   * Answers a request to join the cluster, and closes the connection. Such a request arrives instead of a hello,
   * because its sender may not be a member yet.
   */
  #asked(question: PlaceWanted): void {
    this.#sendFrame([this.#owner.answerTo(this, question)]);
    closeWith(this.#socket, CLOSE_GOING_AWAY, 'that was all');
    this.#end('closed');
  }

  #hasEnded(): boolean {
    return this.#phase.name === 'ended';
  }

  #greeted(hello: PeerHello): void {
    const verdict = this.#owner.judge(this, hello);
    if (!verdict.accept) return this.refuse(hello, verdict);
    this.#settingsDiffer = verdict.warnings;
    this.#owner.settings(hello, verdict.warnings);
    if (this.other.dialled !== null) {
      this.#sendFrame(PING);
      return this.#becomeUp(hello);
    }
    this.#phase = { name: 'confirming', hello };
    this.#owner.claimed(this, hello);
    this.#sendFrame([this.#owner.helloTo(hello.nodeId)]);
  }

  #becomeUp(hello: PeerHello): void {
    this.#phase = { name: 'up', hello };
    this.#owner.up(hello);
  }

  #deliver(messages: readonly PeerMessage[]): void {
    const payload = messages.every(isPayload) ? messages : messages.filter(isPayload);
    if (payload.length > 0) this.#owner.messages(this, payload);
    if (payload.length === messages.length) return;
    for (const message of messages) {
      if (message.type === 'refuse') return this.#told(message);
      if (message.type === 'hello') return this.#invalid('a second hello');
      if (isPiece(message)) this.#gather(message);
    }
  }

  #gather(piece: Piece): void {
    const frame = this.#partial.add(piece);
    if (frame === 'too large' || frame === 'crumbled') this.#invalid(`a frame in pieces that is ${frame}`);
    else if (frame !== 'incomplete') this.#read(frame, 'in pieces');
  }

  #told(refusal: Refusal): void {
    if (this.#hasEnded()) return;
    this.#owner.told(this, refusal);
    closeWith(this.#socket, CLOSE_POLICY, refusal.code);
    this.#end('refused');
  }

  #invalid(reason: string): void {
    if (this.#hasEnded()) return;
    this.#owner.invalid(this, reason);
    closeWith(this.#socket, CLOSE_POLICY, `FRAME_INVALID: ${reason}`);
    this.#end('invalid');
  }

  /**
   * Handles a socket error. Reports only WebSocket protocol violations. Other errors are ignored, because the socket
   * emits `close` after them.
   */
  #broken(error: Error): void {
    if (this.#hasEnded() || !('code' in error) || !String(error.code).startsWith('WS_ERR_')) return;
    this.#owner.invalid(this, error.message);
    this.#end('invalid');
  }

  #end(reason: LinkEnd): void {
    if (this.#phase.name === 'ended') return;
    const wasUp = this.isUp;
    this.#phase = { name: 'ended', hello: this.hello };
    this.#owner.ended(this, reason, wasUp);
  }

  #sendFrame(messages: readonly PeerMessage[]): void {
    const frame = encodePeerMessages(messages);
    this.#sentSinceTick = true;
    if (frame.length > WHOLE_FRAME_BYTES_MAX) {
      for (const piece of inPieces(frame)) this.#sendFrame([piece]);
      return;
    }
    this.counters.framesSent += 1;
    this.counters.bytesSent += frame.length;
    this.counters.messagesSent += messages.length;
    this.#socket.send(frame);
  }
}

function isPiece(message: PeerMessage): message is Piece {
  return message.type === 'piece';
}

function isPayload(message: PeerMessage): boolean {
  return !['ping', 'refuse', 'hello', 'piece'].includes(message.type);
}
