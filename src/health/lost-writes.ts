/** The check for old data that a node keeps because it may have writes that the cluster lacks. */
import { shellQuote } from '../wire/bytes/printable.ts';
import type { ClusterFacts } from './cluster-facts.ts';
import type { Finding } from './finding-causes.ts';
import { statusesOf } from './report.ts';
import type { ParsedStatus } from './status.ts';
import { withMachineComment } from './suggested-commands.ts';

export function checkLostWrites({ report }: ClusterFacts): readonly Finding[] {
  const statuses = statusesOf(report.nodes);
  return [...checkKeptFolders(statuses), ...checkOldNodes(statuses)];
}

/** An old node is no member, so the observer usually has no status of it. */
function checkOldNodes(statuses: readonly ParsedStatus[]): readonly Finding[] {
  const named = statuses.flatMap(({ oldNodesWithLostWrites }) => oldNodesWithLostWrites);
  return [...new Map(named.map(({ id, address }) => [id, address]))]
    .filter(([id]) => !statuses.some((status) => status.id === id && status.keptFolders.length > 0))
    .map(([id, address]) => ({
      cause: 'lost-writes',
      nodes: [id],
      what: `the old node ${id} at ${address} keeps lost/ in its data directory, which may have acknowledged writes that this cluster lacks. On its machine, quorate export lost.jsonl --lost DIR/lost saves them as a file for quorate import. Remove the folder when you no longer need it`,
      command: null,
    }));
}

function checkKeptFolders(statuses: readonly ParsedStatus[]): readonly Finding[] {
  return statuses.flatMap(({ id, keptFolders }) =>
    keptFolders.map(({ path, fromIndex }): Finding => {
      const why =
        fromIndex === null
          ? 'it cannot tell whether this cluster has all acknowledged writes in it'
          : `this cluster lacks its log from index ${fromIndex} on, which may have acknowledged writes`;
      return {
        cause: 'lost-writes',
        nodes: [id],
        what: `${id} keeps ${path}: ${why}. Remove the folder when you no longer need it. This saves the writes as a file for quorate import:`,
        command: withMachineComment(id, `quorate export lost.jsonl --lost ${shellQuote(path)}`),
      };
    }),
  );
}
