import type { ServerHttp2Stream } from 'node:http2';

/** Ending this many calls takes about 4 ms. */
const STREAMS_PER_STEP = 64;

/** The open streams of an HTTP/2 connection. */
export class OpenStreams {
  readonly #streams = new Map<number, ServerHttp2Stream>();
  #lastId = 0;

  get size(): number {
    return this.#streams.size;
  }

  /** Registers a new stream. Returns false if the client has already canceled it. */
  add(stream: ServerHttp2Stream): boolean {
    const { id = 0 } = stream;
    // Ignore stream errors: they mean that the client has disconnected or canceled the call.
    stream.on('error', () => {});
    this.#lastId = Math.max(this.#lastId, id);
    if (stream.closed || stream.destroyed) {
      stream.destroy();
      return false;
    }
    this.#streams.set(id, stream);
    stream.on('close', () => this.#streams.delete(id));
    return true;
  }

  /** Returns true if the client has opened this stream, and either side has closed it. */
  isClosed(id: number): boolean {
    return id % 2 === 1 && id <= this.#lastId && this.#streams.get(id)?.closed !== false;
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
