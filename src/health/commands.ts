/**
 * Builds the commands that findings recommend. Unknown parts, such as the data directory, are capitalized placeholders.
 */
import type { ClusterFacts } from './cluster-facts.ts';

export const DATA = 'DIR';
/** The name of the cluster that `quorate demo` starts. */
export const DEMO = 'demo';

/** Returns the command that starts node `id` with the same flags as the other nodes. */
export function startLine({ present, absent }: ClusterFacts, id: string): string {
  const [first] = present;
  if (first === undefined) return `quorate start --id ${id} --data ${DATA}`;
  const { cluster, members, insecure } = first.status;
  if (cluster === DEMO) return `restart ${id}   # in the shell of quorate demo, if it was started there`;
  const peers = members.map((member) => `${member.id}=${member.peer}`).join(',');
  const client = absent.find((node) => node.id === id)?.client ?? '';
  const words = [
    `quorate start --id ${id} --data ${DATA} --cluster ${cluster} --peers ${peers}`,
    ...(client === '' ? [] : [`--client ${client}`]),
    ...(insecure ? ['--insecure'] : []),
  ];
  return onMachine(id, words.join(' '));
}

export function onMachine(id: string, line: string): string {
  return `${line}   # on the machine of ${id}`;
}

/** The command that discards all history, so that deleted keys no longer take disk space. */
export const COMPACT_LINE = 'quorate compact';

/** Returns a command that tests whether node `from` can reach the peer port of node `to`. */
export function reachLine({ present }: ClusterFacts, from: string, to: string): string {
  const member = present.flatMap(({ status }) => status.members).find(({ id }) => id === to);
  const { host = to, port = '7401' } =
    /^\[?(?<host>.*?)\]?:(?<port>\d+)$/u.exec(member?.peer ?? '')?.groups ?? {};
  return onMachine(from, `nc -vz ${host} ${port}`);
}

/** Returns the command that renews all certificates. Nodes load the new certificates without a restart. */
export function renewLine({ present }: ClusterFacts): string {
  const members = present[0]?.status.members ?? [];
  const peers = members.map(({ id, peer }) => `${id}=${peer}`).join(',');
  return `quorate certs --output ${DATA} --peers ${peers}   # in the folder with ca.key; then copy ${DATA}/ID/* to each node`;
}
