/**
 * Keeps the connections of clients within the process's limit of open files, so that the node can always open
 * its own files and links. The limit is read once a second, because `prlimit` can change it while the node
 * runs.
 */
import type { Cancel } from '../../../base/clock.ts';
import type { PortLimits } from '../../host/listening.ts';
import type { Logger } from '../../host/logger.ts';
import type { HostClock, NodeHost } from '../../host/node-host.ts';
import { POLL_INTERVAL_MS } from './disk-monitor.ts';

/**
 * The descriptors that clients never get: 128 for the peer port, 32 for the metrics port, and the rest for
 * links, files and Node.js itself. LevelDB needs only a few, because it maps its tables into memory and
 * closes them.
 */
const RESERVED_DESCRIPTORS = 256;
/** The client port keeps this many descriptors, however low the limit is. */
const MIN_PORT_DESCRIPTORS = 8;
const WARN_INTERVAL_MS = 60_000;
const RAISE_LIMIT_HINT = 'raise it with ulimit -n, or LimitNOFILE under systemd';

export interface DescriptorStats {
  readonly maxOpenFiles: number | null;
  readonly maxConnections: number;
  readonly connectionsOverLimit: number;
}

interface DescriptorMonitorParts {
  readonly port: PortLimits;
  /** The setting `maxConnections`. */
  readonly maxConnections: number;
  readonly maxOpenFiles: NonNullable<NodeHost['maxOpenFiles']>;
  readonly clock: Pick<HostClock, 'now' | 'schedule'>;
  readonly log: Logger;
  /** Called after each second in which the port has rejected or closed a connection. */
  readonly onFull?: () => void;
}

export class DescriptorMonitor {
  readonly #parts: DescriptorMonitorParts;
  #maxOpenFiles: number | null = null;
  /** The descriptors that the client port may use now. */
  #maxPortDescriptors = Number.POSITIVE_INFINITY;
  #overLimitSeen = 0;
  #overLimitLogged = 0;
  #warnedAt = Number.NEGATIVE_INFINITY;
  #cancelPoll: Cancel = () => {};

  constructor(parts: DescriptorMonitorParts) {
    this.#parts = parts;
  }

  get stats(): DescriptorStats {
    const { maxWebSockets, overLimit } = this.#parts.port.stats();
    return {
      maxOpenFiles: this.#maxOpenFiles,
      maxConnections: maxWebSockets,
      connectionsOverLimit: overLimit,
    };
  }

  start(): void {
    this.#cancelPoll = this.#parts.clock.schedule(POLL_INTERVAL_MS, () => this.start());
    const limit = this.#parts.maxOpenFiles();
    if (limit === 'exhausted') this.#halveConnectionLimit();
    else if (limit !== null) this.#applyLimit(limit);
    this.#warnOfFullPort();
  }

  stop(): void {
    this.#cancelPoll();
  }

  #applyLimit(maxOpenFiles: number): void {
    this.#limitPort(maxOpenFiles - Math.min(RESERVED_DESCRIPTORS, Math.ceil(maxOpenFiles / 2)));
    if (maxOpenFiles === this.#maxOpenFiles) return;
    this.#maxOpenFiles = maxOpenFiles;
    const { maxConnections } = this.stats;
    if (maxConnections >= this.#parts.maxConnections) return;
    this.#parts.log.warn(
      { maxOpenFiles, maxConnections },
      `the limit of ${maxOpenFiles} open files allows only ${maxConnections} client connections: ${RAISE_LIMIT_HINT}`,
    );
  }

  /** Halves the connections. The limit was lowered, or something else uses the descriptors. */
  #halveConnectionLimit(): void {
    const { webSockets, http, silent } = this.#parts.port.stats();
    this.#limitPort(Math.floor((webSockets + http + silent) / 2));
  }

  #limitPort(descriptors: number): void {
    const maxPort = Math.max(MIN_PORT_DESCRIPTORS, descriptors);
    if (maxPort === this.#maxPortDescriptors) return;
    this.#maxPortDescriptors = maxPort;
    this.#parts.port.limitDescriptors(maxPort);
  }

  #warnOfFullPort(): void {
    const { clock, log } = this.#parts;
    const { connectionsOverLimit, ...limits } = this.stats;
    if (connectionsOverLimit > this.#overLimitSeen) this.#parts.onFull?.();
    this.#overLimitSeen = connectionsOverLimit;
    const count = connectionsOverLimit - this.#overLimitLogged;
    if (count === 0 || clock.now() - this.#warnedAt < WARN_INTERVAL_MS) return;
    this.#overLimitLogged = connectionsOverLimit;
    this.#warnedAt = clock.now();
    log.warn(
      { ...limits, count },
      `client connection limit reached: ${count} connections were closed or rejected`,
    );
  }
}
