import { shellQuote } from '../../base/printable.ts';
import type { NodeSettings } from '../../server/config/settings.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';

/** Returns the shell command that salvages a data directory in place. */
export function formatSalvageCommand(
  dataDir: string,
  clusterName: string,
  members: NodeSettings['peers'],
  program = 'quorate',
): string {
  const peers = members.map(({ id, address }) => `${id}=${formatEndpoint(address)}`).join();
  return `${program} snapshot restore --data ${shellQuote(dataDir)} --cluster ${shellQuote(clusterName)} --peers ${shellQuote(peers)}`;
}
