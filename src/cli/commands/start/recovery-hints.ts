/**
 * Builds error hints with recovery commands, for a node that cannot start because its data or certificates
 * are missing.
 */

import { hostname } from 'node:os';
import path from 'node:path';
import type { Command } from 'commander';

import { shellQuote } from '../../../base/printable.ts';
import { CERTS_HINT } from '../../../server/access/certificates/tls-files.ts';
import type { NodeSettings } from '../../../server/config/settings.ts';
import type { QuorateError } from '../../../wire/errors.ts';
import { formatEndpoint } from '../../../wire/names/endpoints.ts';
import { withHint } from '../../terminal/format-error.ts';
import { formatSalvageCommand } from '../../terminal/format-salvage-command.ts';

/** How the node was started. */
export interface Invocation {
  readonly commandLine: string;
  /** The Docker image in which the node runs, or null. */
  readonly image: string | null;
}

/**
 * Adds recovery commands as a hint to errors about lost data or missing certificates. Returns other errors
 * unchanged.
 */
export function withRecoveryHint(
  error: QuorateError,
  settings: NodeSettings,
  invocation: Invocation,
): QuorateError {
  const isLost = error.code === 'CORRUPT' || error.code === 'REPAIRING';
  if (isLost || error.details.reason === 'pendingRestore') {
    return withHint(error, dataRecoveryHint(settings, invocation));
  }
  return error.details.hint === CERTS_HINT ? withHint(error, certsCommandHint(settings, invocation)) : error;
}

/**
 * Returns a hint with the `quorate certs` command that issues this node's certificate. The user must run that
 * command where the cluster's `ca.key` is. Elsewhere it would create a new CA, which the other nodes do not
 * trust.
 */
function certsCommandHint({ id, peers, tls }: NodeSettings, { image }: Invocation): string {
  const own = peers.filter((peer) => peer.id === id).map((peer) => `${id}=${formatEndpoint(peer.address)}`);
  if (image !== null) {
    const volume = `-v quorate-${id}-certs`;
    // The second mount gives a new volume the owner of the image's /certs, so that the command can write to it.
    return (
      `to issue a certificate for ${id}, run the following command (for an existing cluster, the volume quorate-ca must contain its ca.key), and recreate this container with ${volume}:${tls}\n` +
      `  docker run --rm -v quorate-ca:/ca ${volume}:/ca/${id} ${volume}:/certs ${image} certs --dir /ca --peers ${shellQuote(own.join())}`
    );
  }
  const isMadeThere = tls !== null && path.basename(tls) === id;
  const output = isMadeThere ? path.dirname(tls) : 'certs';
  const command = `quorate certs --dir ${shellQuote(output)} --peers ${shellQuote(own.join())}`;
  const copy = isMadeThere || tls === null ? '' : ` && cp ${shellQuote(output)}/${id}/* ${shellQuote(tls)}`;
  return `to issue a certificate for ${id}, run the following command (${output} must contain the cluster's ca.key):\n  ${command}${copy}`;
}

function dataRecoveryHint(settings: NodeSettings, { commandLine, image }: Invocation): string {
  const { id, clusterName, dataDir, peers, standalone } = settings;
  // A corrupt directory may not show that it has belonged to a member.
  const ifMember =
    standalone === true
      ? 'if this directory belongs to a cluster with other members, start it with its --peers instead: it then repairs itself.\nOtherwise '
      : '';
  const own = peers.filter((peer) => peer.id === id);
  // The host name is the container's ID, unless the user has chosen another.
  const container = /^[\da-f]{12}$/u.exec(hostname())?.[0] ?? 'CONTAINER';
  const program = image === null ? 'quorate' : `docker run --rm --volumes-from ${container} ${image}`;
  const start = image === null ? commandLine : `docker start ${container}`;
  return (
    `${ifMember}no other node has this data. To salvage it, run this as the node's user. It keeps the old files, and stops if acknowledged writes may be lost:\n` +
    `  ${formatSalvageCommand(dataDir, clusterName, own, program)} && ${start}\n` +
    'To restore a backup instead, add its path after "restore".'
  );
}

/**
 * Reconstructs the `quorate start` command line that the user typed, for use in hints. Settings that came
 * from environment variables or files are left out.
 */
export function commandLineOf(command: Command): string {
  const words = command.options.flatMap((option) => {
    const name = option.attributeName();
    if (command.getOptionValueSource(name) !== 'cli') return [];
    const value: unknown = command.getOptionValue(name);
    return value === true ? [option.long ?? ''] : [option.long ?? '', shellQuote(String(value))];
  });
  return ['quorate start', ...words].join(' ');
}
