/** Runs workloads on a fresh cluster of one contender. */
import { Cluster, type Entrant } from './cluster.ts';
import type { Sample } from './results.ts';
import type { Workload } from './scenarios/contract.ts';
import { inPhaseOrder, isSupported } from './workloads.ts';

/**
 * Yields one sample for each of the workloads that the contender supports. A failure becomes a sample too, so
 * it does not discard the other figures.
 */
export async function* measure(
  { repeat, ...entrant }: Entrant & { repeat: number },
  workloads: readonly Workload[],
): AsyncGenerator<Sample> {
  const cluster = new Cluster(entrant);
  for (const workload of inPhaseOrder(workloads).filter((each) => isSupported(each, entrant.contender))) {
    const about = { contender: entrant.name, workload: workload.name, repeat };
    const seconds = Math.round(process.uptime());
    process.stderr.write(`${seconds} s, repeat ${repeat}: ${entrant.name} ${workload.name}\n`);
    try {
      yield { ...about, figures: await workload.run(await cluster.prepare(workload)) };
    } catch (error) {
      process.stderr.write(`  failed: ${String(error)}\n`);
      yield { ...about, error: String(error) };
    }
  }
  await cluster.close();
}
