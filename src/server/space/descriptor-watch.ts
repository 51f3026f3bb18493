/**
 * Keeps the connections of clients within the process's limit of open files, so that the node can always open its own
 * files and links. The limit is read once a second, because `prlimit` can change it while the node runs.
 */
import type { Cancel } from '../../transport/index.ts';
import type { HostClock, NodeHost } from '../contract/host.ts';
import type { PortLimits } from '../contract/listening.ts';
import type { Logger } from '../contract/logger.ts';
import { LOOK_EVERY_MS } from './disk-watch.ts';

/**
 * The descriptors that clients never get: 128 for the peer port, and the rest for links, files and Node.js itself.
 * LevelDB needs only a few, because it maps its tables into memory and closes them.
 */
const RESERVE = 256;
/** The client port keeps this many descriptors, however low the limit is. */
const PORT_MIN = 8;
const WARN_EVERY_MS = 60_000;
const RAISE_IT = 'raise it with ulimit -n, or LimitNOFILE under systemd';

export interface DescriptorFigures {
  readonly openFilesMax: number | null;
  readonly connectionsMax: number;
  readonly connectionsOverLimit: number;
}

interface DescriptorWatchParts {
  readonly port: PortLimits;
  /** The setting `connectionsMax`. */
  readonly connectionsMax: number;
  readonly openFilesMax: NonNullable<NodeHost['openFilesMax']>;
  readonly clock: Pick<HostClock, 'now' | 'schedule'>;
  readonly log: Logger;
}

export class DescriptorWatch {
  readonly #parts: DescriptorWatchParts;
  #openFilesMax: number | null = null;
  /** The descriptors that the client port may use now. */
  #portMax = Number.POSITIVE_INFINITY;
  #overLimitLogged = 0;
  #warnedAt = Number.NEGATIVE_INFINITY;
  #cancelLook: Cancel = () => {};

  constructor(parts: DescriptorWatchParts) {
    this.#parts = parts;
  }

  get figures(): DescriptorFigures {
    const { webSocketsMax, overLimit } = this.#parts.port.stats();
    return {
      openFilesMax: this.#openFilesMax,
      connectionsMax: webSocketsMax,
      connectionsOverLimit: overLimit,
    };
  }

  start(): void {
    this.#cancelLook = this.#parts.clock.schedule(LOOK_EVERY_MS, () => this.start());
    const limit = this.#parts.openFilesMax();
    if (limit === 'exhausted') this.#makeRoom();
    else if (limit !== null) this.#follow(limit);
    this.#warnOfFullPort();
  }

  stop(): void {
    this.#cancelLook();
  }

  #follow(openFilesMax: number): void {
    this.#limitPort(openFilesMax - Math.min(RESERVE, Math.ceil(openFilesMax / 2)));
    if (openFilesMax === this.#openFilesMax) return;
    this.#openFilesMax = openFilesMax;
    const { connectionsMax } = this.figures;
    if (connectionsMax >= this.#parts.connectionsMax) return;
    this.#parts.log.warn(
      { openFilesMax, connectionsMax },
      `the limit of ${openFilesMax} open files allows only ${connectionsMax} connections of clients: ${RAISE_IT}`,
    );
  }

  /** Halves the connections. The limit was lowered, or something else uses the descriptors. */
  #makeRoom(): void {
    const { webSockets, http, silent } = this.#parts.port.stats();
    this.#limitPort(Math.floor((webSockets + http + silent) / 2));
  }

  #limitPort(descriptors: number): void {
    const portMax = Math.max(PORT_MIN, descriptors);
    if (portMax === this.#portMax) return;
    this.#portMax = portMax;
    this.#parts.port.limitDescriptors(portMax);
  }

  #warnOfFullPort(): void {
    const { clock, log } = this.#parts;
    const { connectionsOverLimit, ...limits } = this.figures;
    const count = connectionsOverLimit - this.#overLimitLogged;
    if (count === 0 || clock.now() - this.#warnedAt < WARN_EVERY_MS) return;
    this.#overLimitLogged = connectionsOverLimit;
    this.#warnedAt = clock.now();
    log.warn({ ...limits, count }, `the client port is full: ${count} connections were closed or refused`);
  }
}
