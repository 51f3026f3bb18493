/**
 * Invariant: a data directory never forgets which cluster it has joined. A node must sync the genesis record
 * (the cluster id and the first voters) before it votes. A node that lost this record could help to bootstrap
 * a second cluster and so use its votes twice.
 *
 *   n1 creates the directory d1, joins cluster c, and crashes
 *   n1 opens d1, which names cluster c               allowed
 *   n1 opens d1, which names no cluster              <- broken: the genesis record was not on the disk
 *   n1 opens d2, which names no cluster              allowed: d1 was deleted
 */
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';

export class ClusterIdDurability implements Invariant {
  readonly name = 'a node remembers its cluster';
  readonly eventTypes = ['opened', 'bootstrapped'] as const;
  /** The id of the cluster that each data directory has joined, by directory. */
  readonly #clusters = new Map<string, string>();

  observe(observation: Observation, nowMs: number): void {
    if (observation.type !== 'opened' && observation.type !== 'bootstrapped') return;
    const { node, directory, cluster } = observation;
    const known = this.#clusters.get(directory);
    if (known !== undefined && known !== cluster) {
      const detail = `it took part in cluster ${known}, and its directory knows ${cluster ?? 'none'}`;
      throw new InvariantViolation(this.name, node, nowMs, detail);
    }
    if (observation.type === 'bootstrapped') this.#clusters.set(directory, observation.cluster);
  }
}
