import { constants, type ServerHttp2Stream } from 'node:http2';

/**
 * The most cancellations that wait for their stream. An honest client has those of a few pieces of
 * `ThrottledSocket`. Others name streams that never come.
 */
const MAX_EARLY_CANCELLATIONS = 1_024;
/** Ending this many calls takes about 4 ms. */
const STREAMS_PER_STEP = 64;

/**
 * The open streams of an HTTP/2 connection. `ThrottledSocket` explains why Node.js does not cancel them
 * itself.
 */
export class OpenStreams {
  readonly #streams = new Map<number, ServerHttp2Stream>();
  /** The ids of the streams that the client canceled before the HTTP/2 server reported them. */
  readonly #cancelledEarly = new Set<number>();
  #lastId = 0;

  /** The number of streams that the client has not canceled. */
  get size(): number {
    return this.#streams.size;
  }

  /** Registers a new stream. Returns false, and closes the stream, if the client has already canceled it. */
  add(stream: ServerHttp2Stream): boolean {
    const { id = 0 } = stream;
    // Ignore stream errors: they mean that the client has disconnected or canceled the call.
    stream.on('error', () => {});
    if (stream.destroyed) return false;
    this.#lastId = id;
    this.#streams.set(id, stream);
    stream.on('close', () => this.#streams.delete(id));
    if (!this.#cancelledEarly.delete(id)) return true;
    this.cancel(id);
    return false;
  }

  /** Returns true if the client has opened this stream, and either side has closed it. */
  isClosed(id: number): boolean {
    return id % 2 === 1 && id <= this.#lastId && this.#streams.get(id)?.closed !== false;
  }

  cancel(id: number): void {
    if (id <= this.#lastId) {
      this.#streams.get(id)?.close(constants.NGHTTP2_CANCEL);
      return void this.#streams.delete(id);
    }
    if (this.#cancelledEarly.size === MAX_EARLY_CANCELLATIONS) this.#cancelledEarly.clear();
    this.#cancelledEarly.add(id);
  }

  /**
   * Closes the streams of a closed connection in steps. It may have thousands, and many can close at the same
   * moment.
   */
  async destroyAll(turn: () => Promise<void>): Promise<void> {
    await turn();
    for (const [number, stream] of [...this.#streams.values()].entries()) {
      if (number % STREAMS_PER_STEP === STREAMS_PER_STEP - 1) await turn();
      stream.destroy();
    }
  }
}
