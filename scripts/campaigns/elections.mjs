/**
 * Measures how long an election has no leader: `node scripts/campaigns/elections.mjs [ROUNDS]`. There are a hundred candidates in ten
 * processes. Each round kills or pauses the leader's process, and every second round also the leader of the cluster.
 * Fails if two candidates had the same token, if one wrote after its successor, or if the next leader needed more than
 * the lease's TTL plus two election timeouts.
 */
import { Cluster } from '../../test/support/harness/cluster.mjs';
import { figure, percentile, table } from '../../test/support/trials/figures.mjs';
import { ElectionTrial } from '../../test/support/trials/election-trial.mjs';

const TTL_MS = 2_000;
const ELECTION_TIMEOUT_MS = 600;
const LIMIT_MS = TTL_MS + 2 * ELECTION_TIMEOUT_MS;
/** @type {readonly { fault: import('../../test/support/trials/election-trial.mjs').Fault, withNode: boolean }[]} */
const FAULTS = [
  { fault: 'killed', withNode: false },
  { fault: 'paused', withNode: true },
  { fault: 'paused', withNode: false },
  { fault: 'killed', withNode: true },
];

const rounds = Number(process.argv[2] ?? 20);
const cluster = await Cluster.start({ name: 'elections' });
const trial = new ElectionTrial(cluster, { programs: 10, candidates: 10, ttlMs: TTL_MS });
try {
  await trial.begin();
  /** @type {Map<string, number[]>} */
  const taken = new Map(FAULTS.map((each) => [titleOf(each), []]));
  for (let round = 0; round < rounds; round += 1) {
    const each = FAULTS[round % FAULTS.length] ?? { fault: 'killed', withNode: false };
    taken.get(titleOf(each))?.push(await trial.round(each.fault, each.withNode));
    process.stderr.write(`\rround ${round + 1} of ${rounds}`);
  }
  process.stderr.write('\n');
  const late = [...taken.values()].flat().filter((tookMs) => tookMs > LIMIT_MS);
  const violations = await trial.violations();
  const rows = [...taken].map(([title, all]) => [
    title,
    `${all.length}`,
    ...[0, 0.5, 1].map((share) => figure(percentile(all, share))),
  ]);
  const head = ['milliseconds until there is a new leader', 'rounds', 'min', 'p50', 'max'];
  process.stdout.write(
    `a hundred candidates, three nodes, leases of ${TTL_MS} ms\n\n${table([head, ...rows])}\n\n`,
  );
  process.stdout.write(`${late.length} later than ${LIMIT_MS} ms; ${violations.length} violations\n`);
  for (const violation of violations) process.stdout.write(`  ${violation}\n`);
  process.exitCode = late.length + violations.length === 0 ? 0 : 1;
} catch (error) {
  process.stderr.write(`\n${cluster.nodes.map((node) => node.tail()).join('\n\n')}\n`);
  throw error;
} finally {
  await trial.end();
  await cluster.dispose();
}

/** @param {{ fault: string, withNode: boolean }} each */
function titleOf({ fault, withNode }) {
  return withNode ? `leader ${fault}, and the node that leads killed` : `leader ${fault}`;
}
