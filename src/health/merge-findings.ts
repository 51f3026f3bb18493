/** Reports a problem that several nodes share as one finding. */

import type { Finding } from './finding-causes.ts';
import type { HealthCheckInput } from './health-check-input.ts';
import { describeDownNodes } from './members.ts';

/** Merges the findings that differ only in the node's ID and address. Different measurements stay separate. */
export function mergeFindings(facts: HealthCheckInput, findings: readonly Finding[]): readonly Finding[] {
  const groups = new Map<string, readonly [Finding, ...Finding[]]>();
  for (const finding of findings) {
    const key = mergeKey(facts, finding);
    const group = groups.get(key);
    groups.set(key, group === undefined ? [finding] : [...group, finding]);
  }
  return [...groups.values()].map(([first, ...rest]) => {
    const others = rest.flatMap(({ nodes }) => nodes);
    if (others.length === 0) return first;
    const nodes = [...first.nodes, ...others];
    if (first.cause === 'node-down') return describeDownNodes(facts, nodes);
    // A final colon introduces the command, so it stays at the end.
    const what = first.what.replace(/:?$/u, `. The same applies to ${others.join(', ')}$&`);
    return { ...first, nodes, what };
  });
}

function mergeKey({ report }: HealthCheckInput, { cause, nodes, what }: Finding): string {
  if (cause === 'node-down') return cause;
  const node = report.nodes.find(({ id }) => id === nodes.join());
  if (node === undefined) return what;
  const words = what.replace(node.client, '').split(/[ ,:]/u);
  return [cause, ...words.filter((word) => word !== node.id)].join(' ');
}
