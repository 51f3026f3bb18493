/** Summarises the cluster's health: whether it is available, how many more failures it tolerates, and node problems. */
import type { Member, Silence } from './cluster.ts';
import { isLinked, type NodeReport } from './node-report.ts';
import { bytes, duration, list, many } from './format.ts';

/**
 * The severity of a state. `bad`: some clients are not served. `warn`: all clients are served, but the cluster
 * tolerates fewer failures than it should, or an operator should act.
 */
export type Tone = 'good' | 'warn' | 'bad';

export interface Verdict {
  readonly tone: Tone;
  readonly headline: string;
  /** How many more node failures the cluster can tolerate; null while the cluster is unavailable. */
  readonly spare: number | null;
  readonly leader: string | null;
  readonly term: number;
  readonly troubles: readonly Trouble[];
}

export interface Trouble {
  readonly tone: Tone | 'note';
  readonly node: string;
  readonly text: string;
}

const BEGINNINGS = {
  asking: 'Asking the nodes …',
  silent: 'The node that served this page does not answer',
  refusing: 'This node does not answer the status request of the page',
  locked: 'This page needs an access token with the right "observe"',
} as const;

/** Returns the health summary of the cluster. If the page has not received any status yet, `silence` is the reason. */
export function judge(members: readonly Member[], silence: Silence | null = null): Verdict {
  const leadership = leadershipIn(members);
  const { leader, term } = leadership;
  const voters = members.filter(({ role }) => role === 'voter');
  const troubles = members.flatMap((member) =>
    member.role === 'voter' ? troublesOf(member, voters, leader) : changeOf(member),
  );
  const able = voters.filter((member) => isAble(member, leader)).length;
  const alive = voters.filter(isAlive).length;
  const majority = Math.floor(voters.length / 2) + 1;
  const facts = { leader, term, troubles };
  if (members.every(({ condition }) => condition === 'unknown'))
    return {
      ...facts,
      tone: silence === null ? 'warn' : 'bad',
      spare: null,
      headline: BEGINNINGS[silence ?? 'asking'],
    };
  const reports = members.flatMap(({ condition, report }) => (condition === 'answers' ? (report ?? []) : []));
  if (reports.length > 0 && reports.every(({ awaitsInit }) => awaitsInit)) {
    const headline = `No cluster yet: ${alive} of ${voters.length} nodes run, and wait for quorate init`;
    return { ...facts, tone: 'warn', spare: null, headline };
  }
  if (reports.some(({ forks }) => forks.length > 0)) {
    const headline = 'The history has forked: run quorate doctor';
    return { ...facts, tone: 'bad', spare: null, headline };
  }
  if (alive < majority)
    return { ...facts, tone: 'bad', spare: null, headline: lackOfNodes(alive, majority, voters.length) };
  if (leader === null)
    return {
      ...facts,
      tone: 'bad',
      spare: null,
      headline: 'Does not serve: the nodes are electing a leader',
    };
  // The page may count fewer healthy nodes than a majority although a leader exists. Report 0 spare nodes then.
  const spare = Math.max(0, able - majority);
  const refuses = members.some(({ report, id }) => id === leader && report?.refusesGrowth === true);
  if (refuses) {
    const isMemory = members.some(({ report }) => report !== null && report.shortOfMemory.length > 0);
    const full = isMemory ? 'memory is full of keys' : 'the disks are full';
    return { ...facts, tone: 'bad', spare, headline: `Serves reads, but refuses writes: ${full}` };
  }
  const isWhole = able === voters.length && troubles.every(({ tone }) => tone === 'note');
  return {
    ...facts,
    tone: isWhole && spare > 0 ? 'good' : 'warn',
    spare,
    headline: survival(spare, voters.length),
  };
}

function survival(spare: number, nodes: number): string {
  if (nodes === 1) return 'Serves on a single node, and tolerates no failure';
  if (spare === 0) return 'Serves, but tolerates no further failure';
  return `Serves, and tolerates ${spare === 1 ? 'one more failure' : `${spare} more failures`}`;
}

function lackOfNodes(alive: number, majority: number, nodes: number): string {
  if (alive === 0) return 'No node answers this page';
  return `Does not serve: only ${alive} of ${nodes} nodes ${alive === 1 ? 'is' : 'are'} up, and ${majority} are needed`;
}

/**
 * Returns the leader that the nodes report for the highest term. Reports from lower terms are ignored, because an
 * isolated former leader still reports itself as the leader.
 */
function leadershipIn(members: readonly Member[]): { readonly leader: string | null; readonly term: number } {
  const reports = members.flatMap(({ condition, report }) =>
    condition === 'answers' && report !== null ? [report] : [],
  );
  const term = reports.reduce((newest, each) => Math.max(newest, each.term), 0);
  const named = reports.find((each) => each.term === term && each.leader !== null)?.leader ?? null;
  const isThere = members.some((member) => member.id === named && isAlive(member));
  return { leader: isThere ? named : null, term };
}

function isAlive({ condition, linkedBy }: Member): boolean {
  return condition === 'answers' || condition === 'hidden' || linkedBy.length > 0;
}

/**
 * Whether the member currently counts towards a quorum: it is serving, is caught up, and follows the leader. If the
 * page cannot read the member's status, it is enough that the member is running.
 */
function isAble(member: Member, leader: string | null): boolean {
  const { condition, report } = member;
  if (condition !== 'answers' || report === null) return isAlive(member);
  return report.phase === 'serving' && !report.isBehind && report.leader === leader;
}

/** Returns a note for a member that is joining or leaving. This is not a warning, because the member has no vote. */
function changeOf({ id, role, condition }: Member): readonly Trouble[] {
  if (role !== 'learner') return [{ tone: 'note', node: id, text: 'is being removed from the cluster.' }];
  const how = condition === 'down' ? 'it does not answer' : 'it is fetching the data';
  return [{ tone: 'note', node: id, text: `is a new member and not a voter yet: ${how}.` }];
}

function troublesOf(member: Member, members: readonly Member[], leader: string | null): readonly Trouble[] {
  const { id, condition, report, address, linkedBy } = member;
  const say = (tone: Trouble['tone'], text: string): Trouble => ({ tone, node: id, text });
  if (member.otherClusterId !== undefined)
    return [
      say('bad', `at ${address} belongs to another cluster, ${member.otherClusterId}. Run quorate doctor.`),
    ];
  if (condition === 'down') {
    if (members.some(({ report: other }) => other?.forks.some(({ peer }) => peer === id) === true)) return [];
    const where = address === '' ? '' : ` at ${address}`;
    const text = `is down: neither this page nor another node can connect to it${where}. Start it again; it catches up by itself.`;
    return [say('bad', text)];
  }
  if (condition === 'hidden') {
    const proof =
      linkedBy.length === 0
        ? 'the address answers'
        : `${list(linkedBy)} ${linkedBy.length === 1 ? 'is' : 'are'} connected to it`;
    return [say('note', `is running (${proof}), but this browser cannot read its status.`)];
  }
  if (condition === 'unknown' || report === null) return [];
  if (report.phase === 'forked') return [say('bad', `has stopped: ${report.waitingFor}.`)];
  return [
    ...lifeOf(member, report, leader).map((text) => say('warn', text)),
    ...linksOf(member, report, members).map((text) => say('warn', text)),
    ...damageOf(report).map((text) => say('bad', text)),
    ...certificateOf(report, say),
    ...careOf(report).map((text) => say('warn', text)),
  ];
}

function lifeOf({ behind }: Member, report: NodeReport, leader: string | null): readonly string[] {
  if (report.phase !== 'serving') {
    const why = report.waitingFor === '' ? '' : `: ${report.waitingFor}`;
    return [`is ${report.phase}${why}.`];
  }
  if (leader !== null && report.leader === null)
    return [`has no leader, although ${leader} leads: it cannot answer requests.`];
  if (leader !== null && report.leader !== leader) return [`follows ${report.leader}, not ${leader}.`];
  if (report.isBehind) return ['is far behind and is fetching a snapshot.'];
  return behind > 0 ? [`is ${many(behind, 'entry', 'entries')} behind.`] : [];
}

/**
 * Returns a message that lists this node's broken connections. Only peers with a higher id are listed, so that each
 * connection is reported once. Nodes that are not serving yet are skipped, because they may still be connecting.
 */
function linksOf({ id }: Member, report: NodeReport, members: readonly Member[]): readonly string[] {
  const broken = members.filter(
    (other) =>
      other.id > id &&
      report.phase === 'serving' &&
      other.condition === 'answers' &&
      other.report?.phase === 'serving' &&
      !(isLinked(report, other.id) && isLinked(other.report, id)),
  );
  if (broken.length === 0) return [];
  return [`is not connected to ${list(broken.map((other) => other.id))}: check the network between them.`];
}

function damageOf({ undecided, contested, forks }: NodeReport): readonly string[] {
  const twice = `sees two processes that run as ${list(contested)}: stop one of them.`;
  return [
    ...forks.map(({ peer, index }) => `has another history than ${peer} from log index ${index} on.`),
    ...(undecided === '' ? [] : [`${undecided}.`]),
    ...(contested.length === 0 ? [] : [twice]),
  ];
}

/** The page warns about a certificate that expires within this time. */
const CERTIFICATE_MS = 30 * 24 * 3_600_000;

function certificateOf(
  { certificateValidMs: validMs }: NodeReport,
  say: (tone: Trouble['tone'], text: string) => Trouble,
): readonly Trouble[] {
  if (validMs === null || validMs >= CERTIFICATE_MS) return [];
  if (validMs <= 0) return [say('bad', 'has an expired certificate: clients and nodes refuse it. Renew it.')];
  return [
    say('warn', `has a certificate that expires in ${duration(validMs)}: renew it with quorate certs.`),
  ];
}

function careOf({
  id,
  damaged,
  shortOfSpace,
  shortOfMemory,
  freeBytes,
  settingsDiffer,
}: NodeReport): readonly string[] {
  const found: string[] = [];
  if (damaged.length > 0) found.push(`found damage on its disk and is replacing it: ${list(damaged)}.`);
  if (shortOfSpace.includes(id))
    found.push(`is short of disk space${freeBytes === null ? '' : `: ${bytes(freeBytes)} left`}.`);
  if (shortOfMemory.includes(id)) found.push('has little memory left for more keys.');
  return [...found, ...settingsDiffer.map((each) => `reports: ${each}.`)];
}
