/**
 * Builds error hints with recovery commands, for a node that cannot start because its data or certificates are missing.
 */
import { CERTS_HINT } from '../../server/access/key-files.ts';
import path from 'node:path';
import type { Command } from 'commander';
import type { NodeSettings } from '../../server/config/settings.ts';
import { formatEndpoint, type QuorateError } from '../../server/cli-exports.ts';
import { shellWord } from '../../server/cli-exports.ts';
import { withHint } from '../terminal/failure.ts';

/**
 * Adds recovery commands as a hint to errors about lost data or missing certificates. Returns other errors unchanged.
 */
export function withWayBack(error: QuorateError, settings: NodeSettings, line: string): QuorateError {
  const isLost = error.code === 'CORRUPT' || error.code === 'RECOVERING';
  if (isLost) return withHint(error, wayBack(settings, line));
  return error.details.hint === CERTS_HINT ? withHint(error, certsCommand(settings)) : error;
}

/**
 * Returns a hint with the `quorate certs` command that issues this node's certificate. The user must run that command
 * where the cluster's `ca.key` is. Elsewhere it would create a new CA, which the other nodes do not trust.
 */
function certsCommand({ id, peers, tls = null }: NodeSettings): string {
  const own = peers.filter((peer) => peer.id === id).map((peer) => `${id}=${formatEndpoint(peer.address)}`);
  const isMadeThere = tls !== null && path.basename(tls) === id;
  const output = isMadeThere ? path.dirname(tls) : 'certs';
  const command = `quorate certs --output ${shellWord(output)} --peers ${shellWord(own.join())}`;
  const copy = isMadeThere || tls === null ? '' : ` && cp ${output}/${id}/* ${shellWord(tls)}`;
  return `to issue a certificate for ${id}, run this where ${output} has the cluster's ca.key:\n  ${command}${copy}`;
}

function wayBack({ id, clusterName, dataDir, peers }: NodeSettings, line: string): string {
  const away = `mv ${shellWord(dataDir)} ${shellWord(`${dataDir}.lost`)}`;
  const members = peers.map((peer) => `${peer.id}=${formatEndpoint(peer.address)}`).join();
  const restored = shellWord(`${dataDir}.restored`);
  return (
    `no other node has this data. Save what is readable (the command reports what may be missing) and restore it:\n` +
    `  quorate snapshot save rescued.snapshot --data ${shellWord(dataDir)}\n` +
    `  quorate snapshot restore rescued.snapshot --peers ${shellWord(members)} --cluster ${shellWord(clusterName)} --output ${restored}\n` +
    `  ${away} && mv ${restored}/${id} ${shellWord(dataDir)} && ${line}\n` +
    `or put back a copy of ${dataDir}, or start with an empty store:\n  ${away} && ${line}`
  );
}

/**
 * Reconstructs the `quorate start` command line that the user typed, for use in hints. Settings that came from
 * environment variables or files are left out.
 */
export function lineOf(command: Command): string {
  const words = command.options.flatMap((option) => {
    const name = option.attributeName();
    if (command.getOptionValueSource(name) !== 'cli') return [];
    const value: unknown = command.getOptionValue(name);
    return value === true ? [option.long ?? ''] : [option.long ?? '', shellWord(String(value))];
  });
  return ['quorate start', ...words].join(' ');
}
