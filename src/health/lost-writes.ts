/** The check for old data that a node keeps because it may have writes that the cluster lacks. */

import type { NodeStatus } from '../admin/status.ts';
import { shellQuote } from '../base/printable.ts';
import type { Finding } from './finding-causes.ts';
import type { HealthCheckInput } from './health-check-input.ts';
import { currentMembers, statusesOf } from './report.ts';
import { withHostComment } from './suggested-commands.ts';

export function checkLostWrites({ report }: HealthCheckInput): readonly Finding[] {
  const statuses = statusesOf(report.nodes);
  const members = currentMembers(report).map(({ id }) => id);
  return [...checkRetainedDirectories(statuses, members), ...checkOldNodes(statuses, members)];
}

/** The list of members is empty if no member responds. */
function joinAdvice(id: string, members: readonly string[]): string {
  return members.length === 0 || members.includes(id)
    ? ''
    : ` The node is not a member: quorate member add ${id} adds it and preserves the directory.`;
}

/** Gives each directory a file of its own: `lost.2/` of n1 goes to `lost.2-n1.jsonl`. */
function exportCommand(id: string, dir: string): string {
  const file = `${dir.split(/[/\\]/u).at(-1)}-${id}.jsonl`;
  return `quorate export ${shellQuote(file)} --lost ${shellQuote(dir)}`;
}

/** An old node is no member, so the observer usually has no status of it. */
function checkOldNodes(statuses: readonly NodeStatus[], members: readonly string[]): readonly Finding[] {
  const named = statuses.flatMap(({ oldNodesWithLostWrites }) => oldNodesWithLostWrites);
  return [...new Map(named.map(({ id, address }) => [id, address]))]
    .filter(([id]) => !statuses.some((status) => status.id === id && status.retainedDirectories.length > 0))
    .map(([id, address]) => ({
      cause: 'lost-writes',
      nodes: [id],
      what: `former member ${id} at ${address} has retained lost/ in its data directory, which may contain acknowledged writes missing from this cluster.${joinAdvice(id, members)} On that host, ${exportCommand(id, 'DIR/lost')} exports the writes for review. Keep the directory until you have reviewed them`,
      command: null,
    }));
}

function checkRetainedDirectories(
  statuses: readonly NodeStatus[],
  members: readonly string[],
): readonly Finding[] {
  return statuses.flatMap(({ id, retainedDirectories }) =>
    retainedDirectories.map(({ path, fromIndex }): Finding => {
      const why =
        fromIndex === null
          ? 'it may contain acknowledged writes missing from this cluster'
          : `log entries from index ${fromIndex} are missing from this cluster and may contain acknowledged writes`;
      return {
        cause: 'lost-writes',
        nodes: [id],
        what: `${id} has retained ${path}: ${why}.${joinAdvice(id, members)} Keep the directory until you have exported and reviewed the writes:`,
        command: withHostComment(id, exportCommand(id, path)),
      };
    }),
  );
}
