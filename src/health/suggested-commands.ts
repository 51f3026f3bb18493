/**
 * Builds the remedies of findings. A status does not tell where a node's files are, or whether systemd, a
 * container or a shell runs it. So whatever starts, stops or destroys something is said in words, and a
 * command needs no editing.
 */
import { shellQuote } from '../base/printable.ts';
import type { HealthCheckInput } from './health-check-input.ts';

/** The name of the cluster that `quorate demo` starts. */
export const DEMO_CLUSTER_NAME = 'demo';

/** Returns the command that starts the nodes, which is known only for the demo. */
export function startNodeCommand({ responding }: HealthCheckInput, ids: readonly string[]): string | null {
  const isDemo = responding[0]?.status.cluster === DEMO_CLUSTER_NAME;
  return isDemo ? `restart ${ids.join(' ')}   # in the quorate demo shell, if it was started there` : null;
}

const HOST_COMMENT = '   # run on ';

export function withHostComment(id: string, command: string): string {
  return `${command}${HOST_COMMENT}${id}`;
}

/** Appends `flags` to a command, before its comment if it has one. */
export function withFlags(command: string, flags: string): string {
  const end = command.lastIndexOf(HOST_COMMENT);
  return end === -1 ? command + flags : command.slice(0, end) + flags + command.slice(end);
}

/** Returns a command that tests whether a port accepts connections; null if `address` is not `host:port`. */
export function probeCommand(address: string): string | null {
  const { host, port } = /^\[?(?<host>[\w:].*?)\]?:(?<port>\d+)$/u.exec(address)?.groups ?? {};
  return host === undefined ? null : `nc -vz ${shellQuote(host)} ${port}`;
}

/**
 * Returns a command that tests whether two nodes can connect. The one with the smaller ID dials
 * (`shouldDial`), so a test in the other direction could pass a firewall that separates them.
 */
export function probePeerCommand(
  { responding }: HealthCheckInput,
  one: string,
  other: string,
): string | null {
  const [from, to] = one < other ? [one, other] : [other, one];
  const member = responding.flatMap(({ status }) => status.members).find(({ id }) => id === to);
  const probe = probeCommand(member?.peer ?? '');
  return probe === null ? null : withHostComment(from, probe);
}

/** Says how to renew certificates. */
export function renewalHint(ids: readonly string[]): string {
  return `Run quorate certs --renew ${ids.join(',')} with --dir set to the directory containing the cluster's ca.key, and copy the new files to the TLS directory of ${ids.length === 1 ? 'the' : 'each'} node. No restart is required`;
}
