/**
 * A node that belongs to a cluster knows this as long as its data directory exists, because the genesis record is
 * durable before the node votes. A node that forgot it could take part in founding another cluster with votes that it
 * has already given.
 *
 *   n1 creates the directory d1, joins cluster c with it, ends
 *   n1 opens d1, which knows c                       allowed
 *   n1 opens d1, which knows no cluster              <- broken: the genesis record was not on the disk
 *   n1 opens d2, which knows no cluster              allowed: d1 was deleted
 */
import { type Law, LawBroken, type Observation } from '../model/law.ts';

export class KeepsItsCluster implements Law {
  readonly name = 'a node remembers its cluster';
  readonly hears = ['opened', 'founded'] as const;
  /** The id of the cluster that each data directory has joined, by directory. */
  readonly #clusters = new Map<string, string>();

  observe(observation: Observation, nowMs: number): void {
    if (observation.type !== 'opened' && observation.type !== 'founded') return;
    const { node, directory, cluster } = observation;
    const known = this.#clusters.get(directory);
    if (known !== undefined && known !== cluster) {
      const sentence = `it took part in cluster ${known}, and its directory knows ${cluster ?? 'none'}`;
      throw new LawBroken(this.name, node, nowMs, sentence);
    }
    if (observation.type === 'founded') this.#clusters.set(directory, observation.cluster);
  }
}
