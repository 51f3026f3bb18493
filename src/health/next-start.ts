/**
 * Reports what would stop the next start of a node. The node finds that itself (server/node/next-start.ts).
 */

import type { Finding } from './finding-causes.ts';
import type { HealthCheckInput } from './health-check-input.ts';
import { statusesOf } from './report.ts';

export function checkRestartReadiness({ report }: HealthCheckInput): readonly Finding[] {
  const nodesByText = new Map<string, string[]>();
  for (const { id, startProblems = [] } of statusesOf(report.nodes)) {
    for (const { message, hint } of startProblems) {
      const text = hint === null ? message : `${message}. Hint: ${hint.replace(/\.$/u, '')}`;
      nodesByText.getOrInsert(text, []).push(id);
    }
  }
  const blocked = [...nodesByText].map(([text, nodes]): Finding => {
    const what = `${nodes.join(', ')} would not restart correctly: ${text}`;
    return { cause: 'start-blocked', nodes, what, command: null };
  });
  const unchecked = report.nodes.flatMap(({ id, startCheckError }): readonly Finding[] => {
    if (startCheckError === undefined) return [];
    const what = `${id} failed to run its startup checks (${startCheckError}). A timeout may indicate a hung disk or DNS lookup; if the node is under heavy load, increase --timeout`;
    return [{ cause: 'start-unchecked', nodes: [id], what, command: null }];
  });
  return [...blocked, ...unchecked];
}
