/**
 * Mutants of `quorate recover`, of the nodes that meet a recovered cluster, and of the clients that follow
 * it.
 */
import type { Detector, Mutant } from './mutant.ts';

const SIMULATED: Detector = { simulator: { minutes: 0.6, load: 'light', kinds: ['recover'] } };
const PROCEDURE: Detector = { test: 'test/unit/restore/recovery/procedure.test.ts' };

export const RECOVERY: readonly Mutant[] = [
  {
    name: 'recovery-position-read-before-retiring',
    effect:
      'A survivor that got more entries before it retired is passed over, and they are lost without a warning.',
    file: 'src/restore/recovery/procedure.ts',
    find: 'const chosen = requireRecoverable(assessment, this.#options);',
    replace:
      'requireRecoverable(assessment, this.#options); const chosen = assessRecovery(this.#participants).chosen;',
    detector: PROCEDURE,
  },
  {
    name: 'recovery-retired-not-synced',
    effect:
      'A survivor that restarts votes in the old cluster again, which can then commit beside the recovered cluster.',
    file: 'src/storage/data-directory.ts',
    find: 'await this.#log?.close(); await this.#updateIdentityFile({ retired });',
    replace: 'await this.#log?.close(); this.#identity = { ...this.#identity, retired };',
    detector: { firstSeed: 2, ...SIMULATED },
  },
  {
    name: 'recovery-choice-by-index',
    effect: 'The long log of a deposed leader is chosen, and the writes of its recovered cluster are lost.',
    file: 'src/restore/recovery/assessment.ts',
    find: 'return one.term - other.term || one.index - other.index;',
    replace: 'return one.index - other.index;',
    detector: PROCEDURE,
  },
  {
    name: 'recovery-half-of-joint-membership',
    effect:
      'During a change of voters, a recovery promises no loss although the old voters can have committed more.',
    file: 'src/restore/recovery/assessment.ts',
    find: 'voterLists.flat().every(',
    replace: 'voterLists.map(([first = []]) => first).every(',
    detector: PROCEDURE,
  },
  {
    name: 'recovery-only-committed-entries',
    effect:
      'The last acknowledged writes are lost, because the survivor had not heard that they were committed.',
    file: 'src/server/recovery/bootstrap-recovered-cluster.ts',
    find: 'for (const entry of entries) applyEntry(machine, entry);',
    replace:
      "for (const entry of entries) applyEntry(machine, entry.index > log.recovered.commitHint ? { ...entry, kind: 'noop' } : entry);",
    detector: { firstSeed: 11, ...SIMULATED },
  },
  {
    name: 'recovery-initial-member-forgotten',
    effect: 'While the initial member is down, a repeated command bootstraps a second recovered cluster.',
    file: 'src/restore/recovery/assessment.ts',
    find: 'const initialMembers = new Set(survivors.flatMap((each) => initialMemberOf(each) ?? []));',
    replace: 'const initialMembers = new Set();',
    detector: PROCEDURE,
  },
  {
    name: 'recovery-constant-jump',
    effect: 'A recovered cluster repeats revisions and tokens that the old site has issued meanwhile.',
    file: 'src/server/recovery/bootstrap-recovered-cluster.ts',
    find: 'revision: firstRevision(machine.revision, clock),',
    replace: 'revision: machine.revision + 1,',
    detector: { firstSeed: 2, ...SIMULATED },
  },
  {
    name: 'recovery-old-node-rejoins-old-cluster',
    effect:
      'A node that has met the recovered cluster asks its old cluster for a place, and keeps that cluster alive.',
    file: 'src/storage/directory/data-loss.ts',
    find: "if (former?.retired?.kind === 'superseded') { return replacedByRecoveredCluster(former.incarnation, former.retired); }",
    replace: '',
    detector: { test: 'test/unit/storage/replacement.test.ts' },
  },
  {
    name: 'recovery-old-nodes-never-told',
    effect: 'The old site goes on serving after the network has healed.',
    file: 'src/server/cluster/member-search.ts',
    find: 'if (roster !== null && isRecoveredFrom(',
    replace: 'if (roster !== null && node.current.serving === null && isRecoveredFrom(',
    detector: { firstSeed: 2, ...SIMULATED },
  },
  {
    name: 'recovery-client-keeps-old-connection',
    effect: 'A client that reaches both sites keeps writing to the old one, and those writes are lost.',
    file: 'src/client/engine/connection-pool.ts',
    find: 'for (const link of this.#links) this.drop(link.connection, clusterReplacedError(), now);',
    replace: '',
    detector: { test: 'test/unit/client/engine-histories.test.ts' },
  },
  {
    name: 'recovery-asks-only-given-addresses',
    effect:
      'A survivor that is cut off, or was retired earlier, replaces a healthy majority that the command could have asked.',
    file: 'src/restore/recovery/search.ts',
    find: '[...report.clients, ...report.lastClients.map(({ address }) => address)]',
    replace: 'report.clients',
    also: [
      {
        file: 'src/server/cluster/members/peer-poller.ts',
        find: 'this.#ask(this.#options.others(), resolve)',
        replace: 'this.#ask([], resolve)',
      },
    ],
    detector: { firstSeed: 7, ...SIMULATED },
  },
  {
    name: 'recovery-returning-node-deletes-newer-writes',
    effect:
      'An old node that is added again deletes the only copy of writes that the recovered cluster lacks.',
    file: 'src/storage/directory/lost-directories.ts',
    find: "return { kind: 'kept', fromIndex: shared === null ? null : shared + 1 };",
    replace: "return { kind: 'taken over' };",
    detector: { firstSeed: 2, ...SIMULATED },
  },
  {
    name: 'recovery-kept-writes-not-reported',
    effect: 'Nothing tells the operator that lost/ has acknowledged writes.',
    file: 'src/storage/data-directory.ts',
    find: "if (verdict.kind !== 'kept') return [];",
    replace: "if (verdict.kind !== 'kept' || this.#identity.genesis !== null) return [];",
    detector: { firstSeed: 2, ...SIMULATED },
  },
  {
    name: 'recovery-two-recovered-clusters-never-meet',
    effect: 'After a recovery in both sites, two clusters grant the same lock, and neither raises an alarm.',
    file: 'src/server/cluster/members/peer-poller.ts',
    find: 'identity.retired === null ? formerPeers() : others()',
    replace: 'identity.retired === null ? [] : others()',
    detector: { firstSeed: 9, ...SIMULATED },
  },
];
