/**
 * Keeps host names that get no response from delaying other look-ups. Node.js runs at most two calls of
 * getaddrinfo(3) at a time in the whole process, and cannot abort one. A call without a response takes 10 s
 * or more, so a dial every second would fill the queue. `dns.resolve` needs no thread, but ignores
 * /etc/hosts, search domains and NSS.
 *
 * - Each name has one look-up at a time. Further dials wait for its result.
 * - Names whose last look-up timed out are looked up one after the other, which leaves one thread for all
 *   other names.
 * - While a name gets no response, dials use its last known addresses. The handshake checks which node
 *   responds there.
 */

export interface HostAddress {
  readonly address: string;
  readonly family: number;
}

export interface LookupOptions {
  readonly family?: number | 'IPv4' | 'IPv6' | undefined;
  readonly hints?: number | undefined;
  readonly all?: boolean | undefined;
}

type LookupCallback = (error: Error | null, addresses: HostAddress[]) => void;

export interface DnsResolver {
  /** `dns.lookup` of Node.js. */
  lookup(host: string, options: LookupOptions & { readonly all: true }, callback: LookupCallback): void;
  /** A monotonic clock, in milliseconds. */
  now(): number;
  /** `queueMicrotask`. */
  queueMicrotask(task: () => void): void;
}

interface HostLookupState {
  /** The addresses of the last response; empty if the name is not known to exist. */
  addresses: HostAddress[];
  hasTimedOut: boolean;
  running: { readonly since: number; readonly waiting: LookupCallback[] } | null;
}

/** A look-up that takes longer counts as stalled. */
const SLOW_MS = 1_000;
/** Above this number of names, those without a running look-up are forgotten. */
const MAX_NAMES = 1_000;

export class DnsLookupQueue {
  readonly #service: DnsResolver;
  readonly #names = new Map<string, HostLookupState>();
  /** Starts the look-ups of names that have timed out before. The first one is running. */
  readonly #slowQueue: (() => void)[] = [];

  constructor(service: DnsResolver) {
    this.#service = service;
  }

  /** The option `lookup` of `net.connect`. */
  readonly lookup = (
    host: string,
    options: LookupOptions,
    done: (error: Error | null, address: string | HostAddress[], family?: number) => void,
  ): void => {
    const callback: LookupCallback = (error, addresses) => {
      if (error !== null || options.all === true) done(error, addresses);
      else done(null, addresses[0]?.address ?? '', addresses[0]?.family);
    };
    const name = this.#getOrCreateHostState(`${host} ${options.family ?? 0}`);
    const isRunning = name.running !== null;
    name.running ??= { since: this.#service.now(), waiting: [] };
    const { addresses, running } = name;
    const isUnanswered = name.hasTimedOut || this.#service.now() - running.since >= SLOW_MS;
    // Respond asynchronously, as `dns.lookup` does.
    if (isUnanswered && addresses.length > 0) this.#service.queueMicrotask(() => callback(null, addresses));
    else running.waiting.push(callback);
    if (!isRunning) this.#startOrQueueLookup(host, options, name);
  };

  #getOrCreateHostState(key: string): HostLookupState {
    const known = this.#names.get(key);
    if (known !== undefined) return known;
    if (this.#names.size >= MAX_NAMES) {
      for (const [each, { running }] of this.#names) if (running === null) this.#names.delete(each);
    }
    const name: HostLookupState = { addresses: [], hasTimedOut: false, running: null };
    this.#names.set(key, name);
    return name;
  }

  #startOrQueueLookup(host: string, options: LookupOptions, name: HostLookupState): void {
    if (!name.hasTimedOut) return this.#runLookup(host, options, name, () => {});
    const next = (): void => {
      this.#slowQueue.shift();
      this.#slowQueue[0]?.();
    };
    this.#slowQueue.push(() => this.#runLookup(host, options, name, next));
    if (this.#slowQueue.length === 1) this.#slowQueue[0]?.();
  }

  #runLookup(host: string, options: LookupOptions, name: HostLookupState, ended: () => void): void {
    const startedAt = this.#service.now();
    this.#service.lookup(host, { ...options, all: true }, (error, addresses) => {
      const waiting = name.running?.waiting ?? [];
      name.running = null;
      name.hasTimedOut = error !== null && this.#service.now() - startedAt >= SLOW_MS;
      if (error === null) name.addresses = addresses;
      // ENOTFOUND is a response: the name does not exist. All other errors are failures of the name service.
      else if ('code' in error && error.code === 'ENOTFOUND') name.addresses = [];
      ended();
      for (const callback of waiting) callback(name.addresses.length > 0 ? null : error, name.addresses);
    });
  }
}
