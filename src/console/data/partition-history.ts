/**
 * Reconstructs network partitions from the nodes' events, so that a page that was hidden or opened later
 * shows them too. Two nodes were partitioned while each of them missed its connection to the other. A dead or
 * paused node misses nothing.
 */
import { RECONNECT_GRACE_MS } from '../../health/links.ts';
import type { NodeEvent } from './events-report.ts';

const MAX_OUTAGES = 500;

/** A time in which `node` is known to have run without its connection to `peer`. */
interface LinkOutage {
  readonly node: string;
  readonly peer: string;
  readonly from: number;
  to: number;
  isOpen: boolean;
}

export interface PartitionPeriod {
  readonly from: number;
  to: number;
  /** The pairs of nodes that could not reach each other. */
  readonly pairs: (readonly string[])[];
}

export class PartitionHistory {
  #outages: LinkOutage[] = [];

  /** Records the new events of a node that has responded at `now`. */
  record(node: string, events: readonly NodeEvent[], now: number): void {
    for (const { at, about } of events) {
      const peer = String(about['peer']);
      if (about['event'] !== 'link-up' && about['event'] !== 'link-down') continue;
      const outage = this.#openOutagesOf(node).find((each) => each.peer === peer);
      if (outage !== undefined) Object.assign(outage, { to: at, isOpen: false });
      if (about['event'] === 'link-down') this.#outages.push({ node, peer, from: at, to: at, isOpen: true });
    }
    for (const outage of this.#openOutagesOf(node)) outage.to = now;
    this.#outages = this.#outages.slice(-MAX_OUTAGES);
  }

  /** Continues the node's outages from `startedAt`, so that they exclude the time in which it was dead. */
  recordRestart(node: string, startedAt: number): void {
    for (const outage of this.#openOutagesOf(node)) {
      this.#outages.push({ ...outage, from: startedAt, to: startedAt });
      outage.isOpen = false;
    }
  }

  /** Returns the partitions among these nodes, oldest first. */
  periodsAmong(ids: readonly string[]): readonly PartitionPeriod[] {
    const outages = this.#outages.filter(({ node }) => ids.includes(node));
    const periods: PartitionPeriod[] = [];
    for (const { node, peer, from, to: ownTo } of outages.toSorted((a, b) => a.from - b.from)) {
      const reverse = outages.findLast(
        (each) => each.node === peer && each.peer === node && each.from <= from,
      );
      const to = Math.min(ownTo, reverse?.to ?? from);
      if (to - from < RECONNECT_GRACE_MS) continue;
      const last = periods.at(-1);
      if (last !== undefined && from <= last.to) {
        last.to = Math.max(last.to, to);
        last.pairs.push([node, peer]);
      } else {
        periods.push({ from, to, pairs: [[node, peer]] });
      }
    }
    return periods;
  }

  #openOutagesOf(id: string): readonly LinkOutage[] {
    return this.#outages.filter(({ node, isOpen }) => node === id && isOpen);
  }
}
