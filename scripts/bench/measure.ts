/** Runs workloads on a fresh cluster of one contender. */
import { Cluster } from './cluster.mjs';
import { inPhaseOrder, isSupported } from './workloads.mjs';

/**
 * Yields one sample for each of the workloads that the contender supports. A failure becomes a sample too, so
 * it does not discard the other figures.
 * @param {import('./cluster.mjs').Entrant & { repeat: number }} entrant
 * @param {readonly import('./workloads.mjs').Workload[]} workloads
 * @returns {AsyncGenerator<import('./run.mjs').Sample>}
 */
export async function* measure({ repeat, ...entrant }, workloads) {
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
