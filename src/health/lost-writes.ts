/** The check for old data that a node keeps because it may have writes that the cluster lacks. */
import { shellQuote } from '../wire/bytes/printable.ts';
import type { ClusterFacts } from './cluster-facts.ts';
import type { Finding } from './finding-causes.ts';
import { statusesOf } from './report.ts';
import { withMachineComment } from './suggested-commands.ts';

export function checkLostWrites({ report }: ClusterFacts): readonly Finding[] {
  return statusesOf(report.nodes).flatMap(({ id, keptFolders }) =>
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
