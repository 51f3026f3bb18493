/**
 * Shares one listener per AbortSignal among all calls that use the signal, because Node.js warns of a leak when a
 * signal has more than ten listeners. The listener is removed when the last of these calls has completed.
 */
type OnAbort = (reason: unknown) => void;

interface Watched {
  readonly calls: Set<OnAbort>;
  readonly listener: () => void;
}

export class AbortWatch {
  readonly #watched = new Map<AbortSignal, Watched>();

  /** Calls `onAbort` when the signal aborts. The returned function unregisters the callback. */
  watch(signal: AbortSignal, onAbort: OnAbort): () => void {
    const { calls } = this.#watched.get(signal) ?? this.#begin(signal);
    calls.add(onAbort);
    return () => {
      calls.delete(onAbort);
      if (calls.size === 0) this.#end(signal);
    };
  }

  #begin(signal: AbortSignal): Watched {
    const calls = new Set<OnAbort>();
    const listener = (): void => {
      for (const onAbort of calls) onAbort(signal.reason);
    };
    const watched = { calls, listener };
    signal.addEventListener('abort', listener, { once: true });
    this.#watched.set(signal, watched);
    return watched;
  }

  #end(signal: AbortSignal): void {
    const watched = this.#watched.get(signal);
    if (watched === undefined) return;
    this.#watched.delete(signal);
    signal.removeEventListener('abort', watched.listener);
  }
}
