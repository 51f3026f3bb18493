/** Mutants in the codecs. */
import type { Mutant } from './mutant.ts';

export const WIRE: readonly Mutant[] = [
  {
    name: 'wire-hint-reads-as-match',
    effect:
      "The hint in a follower's rejection is decoded as an acknowledgement. The leader counts entries of another branch, and commits writes without a majority.",
    file: 'src/wire/messages/peer-codec.ts',
    find: 'from.isAtList ? { accepted: false, ...rejected.read(from) } : { accepted: true, matchIndex: count.read(from) },',
    replace:
      'from.isAtList ? { accepted: true, matchIndex: rejected.read(from).hint.index } : { accepted: true, matchIndex: count.read(from) },',
    detector: { simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'wire-read-only-ignores-otherwise',
    effect:
      'A transaction counts as read-only if only its first branch is. The writes of the other branch are executed outside of the log, on one node.',
    file: 'src/wire/operations/txn-check.ts',
    find: 'return [...txn.do, ...txn.otherwise].every(isReadOnlyStep);',
    replace: 'return txn.do.every(isReadOnlyStep);',
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'wire-slice-has-one-term',
    effect:
      'All entries that are sent or stored together get the term of the first one. Different logs seem equal, and votes use a wrong last term.',
    file: 'src/wire/log/entry-codec.ts',
    find: 'setUint53(view, at + 9, entry.term);',
    replace: 'setUint53(view, at + 9, entries[0]?.term ?? entry.term);',
    detector: { simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'wire-version-condition-reads-as-revision',
    effect:
      'The decoder confuses "only at version n" with "only at revision n". Conditional writes fail without a reason, or succeed by accident.',
    file: 'src/wire/operations/condition-codec.ts',
    find: "return { type: 'version', version: number };",
    replace: "return { type: 'revision', modRevision: number };",
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
];
