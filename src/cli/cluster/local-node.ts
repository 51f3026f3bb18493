/** Finds the node that runs in this container, or that is installed on this host. */
import { readdir, readFile, stat } from 'node:fs/promises';
import * as v from 'valibot';

import { shellQuote } from '../../base/printable.ts';
import { errorCodeOf } from '../../base/thrown.ts';
import { decodeTextFile } from '../../input/text-file.ts';
import type { Io } from '../terminal/io.ts';

/** Data commands must not load the full settings parser. */
const settingsSchema = v.object({
  client: v.string(),
  advertise: v.nullish(v.string()),
  tls: v.nullish(v.string(), null),
});

const TLS_FLAG =
  "--tls DIR, where DIR has a client certificate from quorate certs --clients NAME (the node's own certificate is rejected)";

/**
 * Returns the client address of the node in this container. `variable` is the value of QUORATE_CLIENT, which
 * the image sets, and which `docker exec` and `kubectl exec` pass on to a command. If exactly one node runs
 * with this environment, its `--client` flag overrides the variable.
 */
export async function containerNodeAddress(variable: string): Promise<string> {
  const addresses: string[] = [];
  for (const pid of await readdir('/proc').catch(() => [])) {
    const line = await readProcessFile(pid, 'cmdline');
    if (!/^\d+$/u.test(pid) || !/^[^\0]*node\0.*quorate(?:\.js)?\0start\0/u.test(line)) continue;
    // Outside a container, other clusters are visible too, and another user's process must not attract our
    // logins.
    const owner = await stat(`/proc/${pid}`).catch(() => null);
    const environment = (await readProcessFile(pid, 'environ')).split('\0');
    if (owner?.uid !== process.getuid?.() || !environment.includes(`QUORATE_CLIENT=${variable}`)) continue;
    addresses.push(/\0--client[=\0]([^\0]+)/u.exec(line)?.[1] ?? variable);
  }
  const [only = variable] = addresses.length === 1 ? addresses : [];
  return toDialAddress(only);
}

/** Returns an empty string if the process has exited, or belongs to another user. */
function readProcessFile(pid: string, name: string): Promise<string> {
  return readFile(`/proc/${pid}/${name}`, 'utf8').catch(() => '');
}

function toDialAddress(listenAddress: string): string {
  return listenAddress.trim().replace(/^(0\.0\.0\.0|\[::\]):/u, '127.0.0.1:');
}

/** Explains how to connect to the node that is installed on this host. Returns null if there is none. */
export async function localNodeHint(env: Io['env']): Promise<string | null> {
  const path = env['QUORATE_CONFIG'] ?? '/etc/quorate/node.json';
  try {
    const { client, advertise, tls } = v.parse(
      settingsSchema,
      JSON.parse(decodeTextFile(await readFile(path)) ?? ''),
    );
    const address = advertise ?? toDialAddress(client);
    const flags = `--endpoints ${shellQuote(address)}${tls === null ? '' : ` ${TLS_FLAG}`}`;
    return `a node is installed on this host; if it is running, connect with ${flags}`;
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return null;
    // Only root and the service user can read an installed node's settings.
    return `a node is installed on this host; set --endpoints to the client address in ${path}, and add ${TLS_FLAG}`;
  }
}
