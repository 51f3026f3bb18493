/**
 * Mutants that give a cluster a second history, or let two histories mix. The mutants of a restore are in
 * kv.ts.
 */
import type { Detector, Mutant } from './mutant.ts';

function simulated(kinds: readonly string[], size?: number): Detector {
  return { simulator: { load: 'light', kinds, ...(size === undefined ? {} : { size }) } };
}

export const HISTORIES: readonly Mutant[] = [
  {
    name: 'history-empty-initial-members-found',
    effect:
      'Initial members that have lost their directories bootstrap a second cluster without init, and serve an empty store.',
    file: 'src/server/cluster/bootstrap/bootstrap-runner.ts',
    find: "this.#step({ type: 'start', stored });",
    replace: "this.#step({ type: 'start', stored }); this.attemptInit(0);",
    also: [
      {
        file: 'src/server/cluster/bootstrap/bootstrap-runner.ts',
        find: "this.#step({ type: 'linkUp', hello });",
        replace: "this.#step({ type: 'linkUp', hello }); this.attemptInit(0);",
      },
    ],
    detector: simulated(['growth', 'emptied-directories']),
  },
  {
    name: 'history-fork-not-detected',
    effect:
      'A node with another history follows the leader. It loses acknowledged writes, or serves a different state.',
    file: 'src/server/cluster/divergence/fork-detector.ts',
    find: 'const index = findForkPoint(own, report.outline);',
    replace: 'const index = own.lastIndex < 0 ? 0 : null;',
    also: [
      {
        file: 'src/raft/dispatch.ts',
        find: 'if (contradictsCommitted(core, message)) {',
        replace: 'if (false) {',
      },
    ],
    detector: { firstSeed: 5, ...simulated(['older-copies'], 3) },
  },
  {
    name: 'history-term-ids-not-compared',
    effect: 'Two histories that have reached the same term look alike, so a node appends to a different log.',
    file: 'src/server/node/runtime-options.ts',
    find: 'termId: randomUint32(host),',
    replace: 'termId: 0,',
    detector: { firstSeed: 10, ...simulated(['older-copies', 'crash'], 3) },
  },
  {
    name: 'history-lone-copy-goes-on',
    effect:
      'An old copy of the first node, from when it was alone, leads beside the others under the same cluster id.',
    file: 'src/server/cluster/join-responder.ts',
    find: 'const response = isOwnCluster ? forks.respondToJoin(request, sender, ordinary) : ordinary();',
    replace: 'const response = ordinary();',
    detector: simulated(['growth', 'older-copies'], 1),
  },
  {
    name: 'history-ready-before-vote-is-committed',
    effect:
      'A replaced node is ready before its vote is committed. Replacing the next node then leaves no majority.',
    file: 'src/server/status/readiness.ts',
    find: 'return isSettled && membership.voters.includes(id);',
    replace: 'return membership.voters.includes(id);',
    detector: simulated(['rolling-replacement'], 3),
  },
];
