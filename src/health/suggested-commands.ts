/**
 * Builds the commands that findings recommend. Unknown parts, such as the data directory, are capitalized placeholders.
 */
import type { ClusterFacts } from './cluster-facts.ts';

export const DATA_DIR_PLACEHOLDER = 'DIR';
/** The name of the cluster that `quorate demo` starts. */
export const DEMO_CLUSTER_NAME = 'demo';

/** Returns the command that starts node `id` with the same flags as the other nodes. */
export function startNodeCommand({ responding, unreachable }: ClusterFacts, id: string): string {
  const [first] = responding;
  if (first === undefined) return `quorate start --id ${id} --data ${DATA_DIR_PLACEHOLDER}`;
  const { cluster, members, insecure } = first.status;
  const hasTls = responding.some(({ status }) => status.certificateValidMs !== null);
  if (cluster === DEMO_CLUSTER_NAME)
    return `restart ${id}   # in the shell of quorate demo, if it was started there`;
  const peers = members.map((member) => `${member.id}=${member.peer}`).join(',');
  const client = unreachable.find((node) => node.id === id)?.client ?? '';
  const zone = members.find((member) => member.id === id)?.zone ?? null;
  const words = [
    `quorate start --id ${id} --data ${DATA_DIR_PLACEHOLDER} --cluster ${cluster} --peers ${peers}`,
    ...(client === '' ? [] : [`--client ${client}`]),
    ...(zone === null ? [] : [`--zone ${zone}`]),
    ...(hasTls ? ['--tls TLS_DIR'] : []),
    ...(insecure && !hasTls ? ['--insecure'] : []),
  ];
  return withMachineComment(id, words.join(' '));
}

export function withMachineComment(id: string, command: string): string {
  return `${command}   # on the machine of ${id}`;
}

/** The command that discards all history, so that deleted keys no longer take disk space. */
export const COMPACT_COMMAND = 'quorate compact';

/** Returns a command that tests whether node `from` can reach the peer port of node `to`. */
export function probePeerCommand({ responding }: ClusterFacts, from: string, to: string): string {
  const member = responding.flatMap(({ status }) => status.members).find(({ id }) => id === to);
  const { host = to, port = '7401' } =
    /^\[?(?<host>.*?)\]?:(?<port>\d+)$/u.exec(member?.peer ?? '')?.groups ?? {};
  return withMachineComment(from, `nc -vz ${host} ${port}`);
}

/** The command that renews all certificates with the names that they have. Nodes load them without a restart. */
export const RENEW_CERTIFICATES_COMMAND = `quorate certs --output ${DATA_DIR_PLACEHOLDER} --renew   # ${DATA_DIR_PLACEHOLDER} has ca.key; then copy ${DATA_DIR_PLACEHOLDER}/ID/* to each node`;
