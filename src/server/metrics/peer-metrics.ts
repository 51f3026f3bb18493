import type { Millis } from '../../base/clock.ts';
import type { Message } from '../../raft/contract/message.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import { Histogram } from './histogram.ts';
import type { IncidentLog } from './incident-log.ts';

/** A peer that has restarted responds late while it loads its state and catches up. That is no incident. */
const CATCH_UP_MS = 60_000;

export interface PeerTraffic {
  /** The name of the other node. */
  readonly id: string;
  /** The bytes of the current connection; 0 without one. */
  readonly sentBytes: number;
  readonly receivedBytes: number;
  /** The messages that were dropped, because there was no connection or its backlog was too large. */
  readonly unsentMessages: number;
  /**
   * The times from an append to its response. A response names the newest append that it acknowledges, so a
   * slow disk shows only in part. Only a leader measures them.
   */
  readonly roundTrips: Histogram;
}

interface PeerCounters {
  unsentMessages: number;
  readonly roundTrips: Histogram;
}

interface Link {
  readonly id: string;
  readonly link: { readonly bytesSent: number; readonly bytesReceived: number } | null;
}

/** The counters for each other node that outlast its connections. A name gets them only as a member. */
export class PeerMetrics {
  readonly #peers = new Map<string, PeerCounters>();
  /** The process of each peer when it was last connected. */
  readonly #processes = new Map<string, { readonly id: string; readonly settledAt: Millis }>();
  readonly #incidents: IncidentLog;

  constructor(incidents: IncidentLog) {
    this.#incidents = incidents;
  }

  recordLinkUp(name: string, processId: string, now: Millis): void {
    const known = this.#processes.get(name);
    if (known?.id === processId) return this.#incidents.record('reconnect', now, { peer: name });
    if (known !== undefined) this.#incidents.record('restart', now, { peer: name });
    this.#processes.set(name, { id: processId, settledAt: known === undefined ? now : now + CATCH_UP_MS });
  }

  recordUnsent(name: string): void {
    this.#countersOf(name).unsentMessages += 1;
  }

  recordReceived(peer: MemberId, message: Message, now: Millis): void {
    if (message.type !== 'appendResponse') return;
    const { result, sentAt } = message;
    if (!result.accepted || sentAt > now) return;
    const name = nodeNameOf(peer);
    this.#countersOf(name).roundTrips.observe(now - sentAt);
    if (sentAt >= (this.#processes.get(name)?.settledAt ?? Infinity)) {
      this.#incidents.recordSecond('slow-round-trip', now, { peer: name, lastedMs: now - sentAt });
    }
  }

  trafficOf(links: readonly Link[]): readonly PeerTraffic[] {
    return links.map(({ id, link }) => ({
      id,
      sentBytes: link?.bytesSent ?? 0,
      receivedBytes: link?.bytesReceived ?? 0,
      ...this.#countersOf(id),
    }));
  }

  #countersOf(name: string): PeerCounters {
    return this.#peers.getOrInsertComputed(name, () => ({ unsentMessages: 0, roundTrips: new Histogram() }));
  }
}
