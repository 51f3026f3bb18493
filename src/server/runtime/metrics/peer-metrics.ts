import type { Millis } from '../../../raft/contract/types.ts';
import type { PeerMessage } from '../../../wire/messages/peer-protocol.ts';
import { Histogram } from './histogram.ts';

export interface PeerTraffic {
  /** The name of the other node. */
  readonly id: string;
  /** The bytes of the current connection; 0 without one. */
  readonly sentBytes: number;
  readonly receivedBytes: number;
  /** The messages that were dropped, because there was no connection or its backlog was too large. */
  readonly unsentMessages: number;
  /** The times from an append to its response. A response names the newest append that it answers, so a slow disk shows only in part. Only a leader measures them. */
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

  recordUnsent(name: string): void {
    this.#countersOf(name).unsentMessages += 1;
  }

  recordReceived(name: string, received: PeerMessage, now: Millis): void {
    if (received.type !== 'raft' || received.message.type !== 'appendResponse') return;
    const { result, sentAt } = received.message;
    if (result.accepted && sentAt <= now) this.#countersOf(name).roundTrips.observe(now - sentAt);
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
    const known = this.#peers.get(name);
    if (known !== undefined) return known;
    const counters = { unsentMessages: 0, roundTrips: new Histogram() };
    this.#peers.set(name, counters);
    return counters;
  }
}
