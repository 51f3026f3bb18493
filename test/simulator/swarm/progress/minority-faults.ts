/** The faults of minority-run.ts. Each affects one node, and can overlap with the faults of other nodes. */
import { type DiskFaults, HEALTHY_DISK } from '../../disk/index.ts';
import type { DirectedLink, NetworkConditions } from '../../network/network-conditions.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

/** The faults that leave a node's process and disk as they are. */
export const CONNECTIVITY_FAULTS = [
  'stall',
  'partition',
  'partition from peers',
  'no inbound traffic',
  'no outbound traffic',
  'packet loss',
] as const;
export const MINORITY_FAULTS = [
  ...CONNECTIVITY_FAULTS,
  'kill',
  'power cut',
  'hung disk',
  'slow disk',
] as const;
export type MinorityFault = (typeof MINORITY_FAULTS)[number];

type EndFault = () => void;

const LOSS_PERCENT = 25;
const SLOW_SYNC_MS = { minMs: 500, maxMs: 5_000 };

export class MinorityFaults {
  readonly #conditions: NetworkConditions;
  readonly #peers: readonly string[];
  readonly #hosts: readonly string[];
  readonly #blockedLinks = new Set<DirectedLink>();

  constructor(conditions: NetworkConditions, peers: readonly string[], clients: readonly string[]) {
    this.#conditions = conditions;
    this.#peers = peers;
    this.#hosts = [...peers, ...clients];
  }

  /** Starts a fault, which the caller must end after `forMs`. */
  begin(fault: MinorityFault, node: SimulatedNode, forMs: number): EndFault {
    const inbound = (from: string): DirectedLink => ({ from, to: node.id });
    const outbound = (to: string): DirectedLink => ({ from: node.id, to });
    switch (fault) {
      case 'stall':
        node.pause(forMs);
        return () => node.resume();
      case 'kill':
      case 'power cut':
        node.crash(fault);
        return () => node.start();
      case 'partition':
        return this.#block([...this.#hosts.map(inbound), ...this.#hosts.map(outbound)]);
      case 'partition from peers':
        return this.#block([...this.#peers.map(inbound), ...this.#peers.map(outbound)]);
      case 'no inbound traffic':
        return this.#block(this.#hosts.map(inbound));
      case 'no outbound traffic':
        return this.#block(this.#hosts.map(outbound));
      case 'packet loss':
        this.#conditions.lossPercentByHost.set(node.id, LOSS_PERCENT);
        return () => void this.#conditions.lossPercentByHost.delete(node.id);
      case 'hung disk':
        return impairDisk(node, { stuck: true });
      case 'slow disk':
        return impairDisk(node, { syncMs: SLOW_SYNC_MS });
    }
  }

  #block(links: readonly DirectedLink[]): EndFault {
    for (const link of links) this.#blockedLinks.add(link);
    this.#conditions.setBlocked([...this.#blockedLinks]);
    return () => {
      for (const link of links) this.#blockedLinks.delete(link);
      this.#conditions.setBlocked([...this.#blockedLinks]);
    };
  }
}

export function impairDisk({ disk }: SimulatedNode, faults: Partial<DiskFaults>): EndFault {
  disk.setFaults({ ...HEALTHY_DISK, ...faults });
  return () => disk.setFaults(HEALTHY_DISK);
}
