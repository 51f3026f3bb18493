/** The long run of ordinary use. `npm run soak -- --ordinary` starts this file with its options as JSON. */
import { setTimeout as sleep } from 'node:timers/promises';

import { withFaults } from '../../../support/faults/with-faults.ts';
import { Cluster } from '../../../support/harness/cluster.ts';
import { ProcessGroup } from '../../../support/harness/process-group.ts';
import { type Deployment, deploy } from './deployment.ts';
import { finalChecks } from './final-checks.ts';
import { Results } from './results.ts';
import { runRounds } from './rounds.ts';
import { sample } from './sample.ts';

const SAMPLE_EVERY_MS = 5_000;
const SAMPLES_PER_REPORT = 12;

// The run outlasts the reader of its output, because the directory of results has the same lines.
process.stdout.on('error', () => {});
const results = new Results(JSON.parse(process.argv[2] ?? ''));
results.note(`seed ${results.options.seed}; results in ${results.options.out}`);
const group = await ProcessGroup.create();
await results.attempt('the run', run);
await group.close();
process.exit(results.finish() ? 0 : 1);

async function run(): Promise<void> {
  await using cluster = await Cluster.start(withFaults({ secured: true }));
  const deployment = await deploy(cluster, group, results);
  const played = new AbortController();
  await Promise.all([
    results.attempt('faults', () => runRounds(deployment, results)).then(() => played.abort()),
    results.attempt('samples', () => observe(deployment, played.signal)),
  ]);
  await results.attempt('final checks', () => finalChecks(deployment, results));
  saveLogs(deployment);
}

async function observe(deployment: Deployment, signal: AbortSignal): Promise<void> {
  for (let count = 0; !signal.aborted; count += 1) {
    await sample(deployment, results);
    saveLogs(deployment);
    for (const { id, alive } of [...deployment.programs, deployment.archive]) {
      if (!alive) results.violation(id, `ended; see ${id}.log`);
    }
    results.checkProgress();
    if (count % SAMPLES_PER_REPORT === 0) results.write('not finished');
    await sleep(SAMPLE_EVERY_MS);
  }
}

function saveLogs({ cluster, programs, archive }: Deployment): void {
  for (const each of [...cluster.nodes, ...programs]) results.saveLog(each);
  for (const line of results.saveLog(archive)) {
    if (/COMPACTED|\bgap\b/u.test(line)) results.violation(archive.id, line);
  }
}
