/** Checks leases at the end of a run. Other checks are in workload/lease-holder.ts and laws/service/lease-times.ts. */
import { LawBroken } from '../../laws/model/law.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

/** Checks that no node has a lease left. Call this long after the last renewal and the last fault. */
export function allLeasesEnded(nodes: readonly SimulatedNode[], nowMs: number): void {
  for (const { id, running } of nodes) {
    const left = running?.core?.machine.leaseCount ?? 0;
    if (left > 0) throw new LawBroken('a lease expires on time', id, nowMs, `${left} leases have not ended`);
  }
}
