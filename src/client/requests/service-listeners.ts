/** Notifies an application when its client loses and regains service. */
import { QuorateError } from '../../wire/errors.ts';
import type { Engine } from '../engine/engine.ts';
import type { Platform } from './platform.ts';

/** A change in the availability of the cluster, as reported by `db.onServiceChange`. */
export type ServiceChange =
  | {
      /** No node responds, or the nodes that respond have no leader. */
      readonly available: false;
      /** The reason for the outage. */
      readonly error: QuorateError;
    }
  | {
      /** The cluster is available again. */
      readonly available: true;
      /** Not set while the cluster is available. */
      readonly error?: undefined;
      /** The time since the listener was notified of the outage, in milliseconds. */
      readonly outageMs: number;
    };

interface Subscription {
  readonly listener: (change: ServiceChange) => void;
  /** When the listener was told of a loss; null while it assumes that the client has service. */
  lostAt: number | null;
}

/** Longer than a failover, and than the default timeout, so that a failed `connect` does not also warn. */
export const WARN_AFTER_MS = 6_000;

export class ServiceListeners {
  readonly #platform: Platform;
  readonly #subscriptions = new Set<Subscription>();
  /** When to warn of the current outage: null without an outage, and Infinity after the warning. */
  #warnAt: number | null = null;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** Adds a listener. The returned function removes it. */
  add(listener: Subscription['listener']): () => void {
    const subscription = { listener, lostAt: null };
    this.#subscriptions.add(subscription);
    return () => void this.#subscriptions.delete(subscription);
  }

  /**
   * Calls the listeners whose last report no longer holds. Without listeners, warns once of a long outage.
   */
  update(engine: Engine): void {
    const now = this.#platform.now();
    const service = engine.service(now);
    if (service === 'available' || this.#subscriptions.size > 0) {
      this.#warnAt = null;
    } else if (service === 'lost' && now >= (this.#warnAt ??= now + WARN_AFTER_MS)) {
      this.#warnAt = Infinity;
      const { code, message } = engine.outageError(now);
      this.#platform.warn?.(new QuorateError(code, `the cluster is still unavailable: ${message}`));
    }
    for (const subscription of this.#subscriptions) {
      const { lostAt } = subscription;
      if (service === 'lost' && lostAt === null) {
        subscription.lostAt = now;
        this.#report(subscription, { available: false, error: engine.outageError(now) });
      } else if (service === 'available' && lostAt !== null) {
        subscription.lostAt = null;
        this.#report(subscription, { available: true, outageMs: Math.round(now - lostAt) });
      }
    }
  }

  /** Calls the listener in a task of its own, so that an exception in it cannot interrupt the driver. */
  #report(subscription: Subscription, change: ServiceChange): void {
    this.#platform.endOfTurn(() => {
      if (this.#subscriptions.has(subscription)) subscription.listener(change);
    });
  }
}
