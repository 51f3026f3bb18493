/**
 * Mutants that test/process/node/canaries.test.ts injects into real processes. The simulator tests similar
 * ones.
 */
import type { SourceMutation } from './mutant.ts';

export const LOCAL_READS: SourceMutation = {
  name: 'canary-local-reads',
  effect:
    'Canary: a node answers linearizable reads at once from its own state, like local reads. A disconnected leader, or a node that is behind, returns old values.',
  file: 'src/server/loop/reads/read-path.ts',
  find: 'this.#unconfirmed.push(request); }',
  replace: 'this.#respond(request, 0); }',
};

export const NO_CHECK_QUORUM: SourceMutation = {
  name: 'canary-no-check-quorum',
  effect:
    'Canary: a leader without connections never steps down: neither because no quorum answers (CheckQuorum) nor because its entries make no progress, which would have the same effect a second later.',
  file: 'src/raft/replication/leader.ts',
  find: 'if (now < leader.quorumDeadline) return;',
  replace: 'if (now < Infinity) return;',
  also: [
    {
      file: 'src/raft/raft.ts',
      find: "if (core.role.kind === 'leader') stepDownIfRemovedOrStalled(core, core.role, now);",
      replace: '',
    },
  ],
};
