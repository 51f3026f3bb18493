/** Finds nodes that run on a version of Node.js that gets no more security fixes. */
import type { Finding } from './causes.ts';
import type { ClusterFacts } from './cluster-facts.ts';
import { onMachine } from './commands.ts';

/** The last day of security fixes for each major version (https://github.com/nodejs/release). */
const END_OF_LIFE: Readonly<Record<string, string>> = {
  20: '2026-04-30',
  21: '2024-06-01',
  22: '2027-04-30',
  23: '2025-06-01',
  24: '2028-04-30',
  25: '2026-06-01',
  26: '2029-04-30',
};

/** Judges each node by its own time of day. A version that is not in the table is newer, and counts as supported. */
export function nodejs({ present }: ClusterFacts): readonly Finding[] {
  return Object.entries(END_OF_LIFE).flatMap(([major, end]): readonly Finding[] => {
    const nodes = present
      .filter(({ facts }) => facts.nodejs?.startsWith(`${major}.`) === true)
      .filter(({ facts }) => (facts.wallClock?.nowMs ?? 0) > Date.parse(`${end}T23:59:59Z`))
      .map(({ id }) => id);
    if (nodes.length === 0) return [];
    const what = `Node.js ${major} on ${nodes.join(', ')} has had no security fixes since ${end}: install a current LTS release`;
    const command = onMachine(nodes.join(', '), 'node --version');
    return [{ cause: 'nodejs-outdated', nodes, what, command }];
  });
}
