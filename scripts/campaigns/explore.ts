/**
 * Runs the model checker on the real Raft core (docs/internals/simulator.md#the-model-checker):
 * `node scripts/campaigns/explore.ts`
 *
 * Larger bounds, such as `--scenario pull-joint --proposals 1 --minutes 20`, need a larger heap: pass
 * `--max-old-space-size=6000` to Node.js.
 *
 * Runs every scenario by default. A flag named after a bound overrides it; `--minutes` and `--states` limit
 * each scenario. Exits with 1 if an invariant is violated, a coverage goal is missed, or an exploration is
 * incomplete.
 */
import { parseArgs } from 'node:util';

import {
  type ExplorationReport,
  type ExplorationScenario,
  explore,
  SCENARIOS,
} from '../../test/simulator/explore/index.ts';

const MINUTE_MS = 60_000;
const BOUNDS = [
  'maxTerm',
  'proposals',
  'campaigns',
  'heartbeats',
  'crashes',
  'repeats',
  'catchUps',
  'reconfigurations',
  'reads',
  'transfers',
];

const {
  values: { scenario: wanted, ...flags },
} = parseArgs({
  options: Object.fromEntries(
    ['scenario', 'minutes', 'states', ...BOUNDS].map((name) => [name, { type: 'string' }]),
  ),
});
const {
  minutes = 5,
  states: maxStates = 8_000_000,
  ...overrides
} = Object.fromEntries(Object.entries(flags).map(([name, text]) => [name, parseCount(name, String(text))]));

const selected = SCENARIOS.filter(({ name }) => wanted === undefined || name === wanted);
if (selected.length === 0) {
  throw new Error(`--scenario must be one of: ${SCENARIOS.map(({ name }) => name).join(', ')}`);
}
for (const scenario of selected) if (!run({ ...scenario, ...overrides })) process.exitCode = 1;

/** Explores a scenario, and returns whether it passed. */
function run(scenario: ExplorationScenario) {
  const startedAt = Date.now();
  say(JSON.stringify(scenario));
  const report = explore(scenario, {
    states: maxStates,
    shouldStop: () => Date.now() > startedAt + minutes * MINUTE_MS,
    onProgress: (progress) => print(progress, startedAt),
  });
  if (report.finding !== null) {
    say(`${scenario.name}: ${report.finding.invariant}, ${report.finding.depth} steps after the setup:`);
    for (const line of report.finding.trace) say(`  ${line}`);
    return false;
  }
  say(
    `${scenario.name}: ${report.complete ? 'complete' : 'incomplete'}, ${report.states} states, no violation`,
  );
  for (const [goal, count] of Object.entries(report.coverage)) say(`  ${goal}: ${count}`);
  const missed = scenario.goals.filter((goal) => report.coverage[goal] === undefined);
  for (const goal of missed) say(`  ${goal}: not reached`);
  return report.complete && missed.length === 0;
}

function parseCount(name: string, text: string) {
  if (!/^\d+$/u.test(text)) throw new Error(`--${name} must be a non-negative integer, got "${text}"`);
  return Number(text);
}

function say(line: string) {
  process.stdout.write(`${line}\n`);
}

function print(
  { depth, states, transitions, nodeStates, messages, replays, committing }: ExplorationReport,
  startedAt: number,
) {
  const seconds = (Date.now() - startedAt) / 1_000;
  say(
    `depth ${depth}  states ${states}  (committing ${committing})  transitions ${transitions}  node states ${nodeStates}  ` +
      `messages ${messages}  replays ${replays}  ${seconds.toFixed(1)} s`,
  );
}
