/** Adds up the counters of a proof. */
import type { FaultNode, Proof } from '../../support/faults/faultable-cluster.ts';

export function slowedBytes(proof: Proof): number {
  return proof.links.reduce((total, each) => total + each.slowedBytes, 0);
}

export function stoppedBytes(proof: Proof, from: FaultNode, to: FaultNode): number {
  return proof.links.find((link) => link.from === from.id && link.to === to.id)?.stoppedBytes ?? 0;
}
