/** The fields that the page reads from a node's `/v1/status`. */
import { fieldsOf, listOf, numberOf, textOf, textsOf } from './json.ts';

export interface NodeReport {
  readonly id: string;
  readonly version: string;
  readonly cluster: string;
  readonly clusterId: string;
  readonly phase: string;
  readonly waitingFor: string;
  /** True while the node is empty and has heard of no cluster. */
  readonly awaitsInit: boolean;
  readonly role: string;
  readonly term: number;
  readonly leader: string | null;
  /** How long the current leader has led; -1 if that is unknown or there is no leader. */
  readonly ledForMs: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly isBehind: boolean;
  readonly revision: number;
  readonly keyCount: number;
  readonly connections: number;
  readonly freeBytes: number | null;
  readonly shortOfSpace: readonly string[];
  readonly shortOfMemory: readonly string[];
  readonly refusesGrowth: boolean;
  readonly contested: readonly string[];
  /** The nodes that have another history than this one, and the log index from which they differ. */
  readonly forks: readonly { readonly peer: string; readonly index: number }[];
  readonly settingsDiffer: readonly string[];
  /**
   * An error message if the nodes' state machines have diverged and no majority agrees on one state; otherwise empty.
   */
  readonly undecided: string;
  readonly damaged: readonly string[];
  /** Time until the node's certificate expires; null if the node has no certificate. */
  readonly certificateValidMs: number | null;
  readonly uptimeMs: number;
  readonly members: readonly MemberReport[];
}

export interface MemberReport {
  readonly id: string;
  /** `voter`, `learner` (no vote yet) or `leaving` (its removal is in progress). */
  readonly role: string;
  /** The member's client address; empty if the reporting node does not know it. */
  readonly client: string;
  readonly linked: boolean;
}

/** Parses a node's status. Returns null if the JSON is not a status. */
export function readReport(json: unknown): NodeReport | null {
  const said = fieldsOf(json);
  const id = textOf(said['id']);
  const members = listOf(said['members']).map(readMember);
  if (id === '' || members.length === 0) return null;
  const integrity = fieldsOf(said['integrity']);
  const number = (name: string): number => numberOf(said[name]) ?? 0;
  return {
    id,
    members,
    version: textOf(said['version']),
    cluster: textOf(said['cluster']),
    clusterId: textOf(said['clusterId']),
    phase: textOf(said['phase']),
    waitingFor: textOf(said['waitingFor']),
    awaitsInit: said['awaitsInit'] === true,
    role: textOf(said['role']),
    term: number('term'),
    leader: typeof said['leader'] === 'string' ? said['leader'] : null,
    ledForMs: numberOf(said['ledForMs']) ?? -1,
    commitIndex: number('commitIndex'),
    appliedIndex: number('appliedIndex'),
    isBehind: said['isBehind'] === true,
    revision: number('revision'),
    keyCount: number('keyCount'),
    connections: number('connections'),
    freeBytes: numberOf(said['freeBytes']),
    shortOfSpace: textsOf(said['shortOfSpace']),
    shortOfMemory: textsOf(said['shortOfMemory']),
    refusesGrowth: said['refusesGrowth'] === true,
    contested: textsOf(said['contested']),
    forks: listOf(said['forks'])
      .map(fieldsOf)
      .map((fork) => ({ peer: textOf(fork['peer']), index: numberOf(fork['index']) ?? 0 })),
    settingsDiffer: textsOf(said['settingsDiffer']),
    undecided: textOf(integrity['undecided']),
    damaged: textsOf(integrity['damaged']),
    certificateValidMs: numberOf(said['certificateValidMs']),
    uptimeMs: number('uptimeMs'),
  };
}

function readMember(json: unknown): MemberReport {
  const said = fieldsOf(json);
  // Default to voter: older versions send no role, because all their members are voters.
  const role = textOf(said['role']) || 'voter';
  return { id: textOf(said['id']), role, client: textOf(said['client']), linked: said['linked'] === true };
}

export function isLinked(report: NodeReport | null, to: string): boolean {
  return report?.members.some(({ id, linked }) => id === to && linked) === true;
}
