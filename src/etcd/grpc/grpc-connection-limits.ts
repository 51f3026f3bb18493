/**
 * Gives an HTTP/2 connection and each of its calls a cost, a bound and a deadline. A connection is anonymous
 * until it has shown credentials: a certificate, or a token in any call. On a node without TLS no connection
 * is anonymous.
 *
 *                          anonymous connection    other connection
 *   open calls             16                      `maxConcurrentStreams`, and as many as fit into memory
 *   calls in a second      500 for all together    its principal's share of time
 *   size of a request      4 KiB                   `maxRequestBytes`
 *   deadline of a call     5 s until it is closed  a message must grow by 16 KiB in each 10 s until it is complete
 *   life of a connection   1 min                   no limit
 */
import { constants, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';

import type { Cancel, Clock } from '../../base/clock.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import type { CallMeter, ConnectionMemoryAccount, OpenMemoryAccount } from '../contract/call-meter.ts';
import { etcdError } from '../contract/etcd-errors.ts';
import { abortCall } from './server.ts';

/**
 * The memory of a call apart from its headers and messages: the stream in Node.js and in nghttp2, and its
 * handler. Measured: 11 KiB resident for a call that waits for its message, and 20 KiB for a
 * stream with a watch.
 */
export const CALL_OVERHEAD_BYTES = 16 * 1024;
/**
 * The memory of an anonymous connection without calls. `maxConnections` limits the others, like WebSockets.
 */
const ANONYMOUS_CONNECTION_BYTES = 64 * 1024;

/** The largest request without credentials. A login has only a name and a token. */
export const MAX_ANONYMOUS_REQUEST_BYTES = 4 * 1024;
const MAX_ANONYMOUS_CALLS = 16;
const ANONYMOUS_CALL_MS = 5_000;
/**
 * After its free calls, which are enough to log in, an anonymous connection is not read for `msPerCall` for
 * each call, times the number of paused connections. A call with a forged login token takes about 0.4 ms.
 */
const ANONYMOUS_PAUSE = { freeCalls: 4, msPerCall: 2, maxMs: 4_000 };
/**
 * An honest client with a token has an anonymous connection to each node that it has not used yet, and
 * reconnects at once when that is closed. A shorter time would make a fleet of such clients a load of TLS
 * handshakes.
 */
const ANONYMOUS_CONNECTION_MS = 60_000;

/** The slowest speed at which a message may arrive. */
const MIN_RECEIVE_RATE = { bytes: 16 * 1024, ms: 10_000 };

export interface GrpcConnectionServices {
  readonly schedule: Clock['schedule'];
  readonly openAccount: OpenMemoryAccount;
  /** Resolves when this connection may use the event loop again. */
  readonly turn: () => Promise<void>;
  /** The connections of this node that are in `pauseForCalls`. */
  readonly paused: Set<GrpcConnection>;
}

export class GrpcConnection {
  readonly host: GrpcConnectionServices;
  readonly #socket: Socket;
  #account: ConnectionMemoryAccount;
  #isAnonymous = true;
  #bytes = 0;
  #calls = 0;
  #callsSincePause = -ANONYMOUS_PAUSE.freeCalls;
  #cancelPause: Cancel | null = null;
  #cancelEnd: Cancel;

  constructor(socket: Socket, session: ServerHttp2Session, host: GrpcConnectionServices) {
    this.host = host;
    this.#socket = socket;
    this.#account = host.openAccount(null, () => socket.destroy());
    this.#cancelEnd = host.schedule(ANONYMOUS_CONNECTION_MS, () => {
      // Send GOAWAY first, so that a health check in progress is still served.
      session.close();
      this.#cancelEnd = host.schedule(ANONYMOUS_CALL_MS, () => socket.destroy());
    });
    socket.once('close', () => {
      this.#cancelEnd();
      this.#cancelPause?.();
      host.paused.delete(this);
      this.#account.close();
    });
  }

  get isAnonymous(): boolean {
    return this.#isAnonymous;
  }

  /** True if the newest call is one too many for an anonymous connection. */
  get hasTooManyCalls(): boolean {
    return this.#isAnonymous && this.#calls > MAX_ANONYMOUS_CALLS;
  }

  /** Resolves when more of an anonymous connection may be read; never if it closes during the pause. */
  async pauseForCalls(): Promise<void> {
    const { paused, schedule, turn } = this.host;
    // The calls of the previous piece have begun only after this.
    await turn();
    if (!this.#isAnonymous || this.#callsSincePause <= 0 || this.#socket.destroyed) return;
    const ms = this.#callsSincePause * ANONYMOUS_PAUSE.msPerCall * paused.add(this).size;
    this.#callsSincePause = 0;
    await new Promise<void>((resolve) => {
      this.#cancelPause = schedule(Math.min(ms, ANONYMOUS_PAUSE.maxMs), resolve);
    });
    paused.delete(this);
    await turn();
  }

  /**
   * Starts to count the connection's memory. `principal` is null if the connection has shown no credentials
   * yet.
   */
  startMemoryAccounting(principal: Principal | null): void {
    if (principal === null) this.addHeldBytes(0);
    else this.markAuthenticated(principal);
  }

  /**
   * Charges the connection to `principal` from now on. Behind a proxy, that is the first of several
   * principals.
   */
  markAuthenticated(principal: Principal): void {
    if (!this.#isAnonymous || this.#socket.destroyed) return;
    this.#isAnonymous = false;
    this.#cancelEnd();
    this.#account.close();
    this.#account = this.host.openAccount(principal, () => this.#socket.destroy());
    this.addHeldBytes(0);
  }

  addHeldBytes(bytes: number): void {
    this.#bytes += bytes;
    this.#account.setHeldBytes(this.#bytes + (this.#isAnonymous ? ANONYMOUS_CONNECTION_BYTES : 0));
  }

  /**
   * Runs `serve`, which must not reject. The call counts until its stream has closed and `serve` has
   * returned: a client can keep either alive without the other, by not reading the response or by cancelling
   * the call. An anonymous call that `staysOpen` has no deadline other than that of its connection.
   */
  async runCall(
    stream: ServerHttp2Stream,
    { headerBytes, staysOpen }: { readonly headerBytes: number; readonly staysOpen: boolean },
    serve: (meter: CallMeter) => void | Promise<void>,
  ): Promise<void> {
    const meter = new StreamMeter(this, stream);
    const closed = new Promise((resolve) => {
      stream.on('close', resolve);
    });
    this.#calls += 1;
    this.#callsSincePause += 1;
    this.addHeldBytes(CALL_OVERHEAD_BYTES + headerBytes);
    const served = serve(meter);
    // Look only now, because `serve` has checked whether this call brings credentials.
    const cancel =
      this.#isAnonymous && !staysOpen
        ? this.host.schedule(ANONYMOUS_CALL_MS, () => void this.#cancelStream(stream))
        : null;
    await served;
    meter.onMessageComplete();
    if (!stream.destroyed) await closed;
    cancel?.();
    meter.setHeldBytes(0);
    this.#calls -= 1;
    this.addHeldBytes(-CALL_OVERHEAD_BYTES - headerBytes);
  }

  async #cancelStream(stream: ServerHttp2Stream): Promise<void> {
    await this.host.turn();
    if (!stream.destroyed) stream.close(constants.NGHTTP2_CANCEL);
  }
}

class StreamMeter implements CallMeter {
  readonly #connection: GrpcConnection;
  readonly #stream: ServerHttp2Stream;
  #bytes = 0;
  #receivedBytes = 0;
  #cancelCheck: Cancel | null = null;

  constructor(connection: GrpcConnection, stream: ServerHttp2Stream) {
    this.#connection = connection;
    this.#stream = stream;
  }

  setHeldBytes(bytes: number): void {
    // A handler may report once more after its call has ended. Nothing would release those bytes.
    const change = (this.#stream.destroyed ? Math.min(bytes, this.#bytes) : bytes) - this.#bytes;
    if (change === 0) return;
    this.#bytes += change;
    this.#connection.addHeldBytes(change);
  }

  onPartialMessage(receivedBytes: number): void {
    this.#receivedBytes = receivedBytes;
    this.#cancelCheck ??= this.#connection.host.schedule(
      MIN_RECEIVE_RATE.ms,
      () => void this.#checkReceiveRate(receivedBytes),
    );
  }

  onMessageComplete(): void {
    this.#cancelCheck?.();
    this.#cancelCheck = null;
  }

  async #checkReceiveRate(bytesBefore: number): Promise<void> {
    const due = this.#cancelCheck;
    // Thousands of calls can be late at the same moment.
    await this.#connection.host.turn();
    if (this.#cancelCheck !== due) return;
    this.#cancelCheck = null;
    if (this.#receivedBytes - bytesBefore >= MIN_RECEIVE_RATE.bytes) {
      this.onPartialMessage(this.#receivedBytes);
    } else {
      abortCall(this.#stream, etcdError('timeout'));
    }
  }
}
