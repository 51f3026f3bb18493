/** Explains how to connect to the node that is installed on this host. */
import { readFile } from 'node:fs/promises';
import * as v from 'valibot';
import { errorCodeOf } from '../../wire/thrown.ts';
import type { Io } from '../terminal/io.ts';

/** Data commands must not load the full settings parser. */
const settingsSchema = v.object({
  client: v.string(),
  advertise: v.nullish(v.string()),
  tls: v.nullish(v.string(), null),
});

const TLS_FLAG =
  "--tls DIR, where DIR has a client certificate from quorate certs --clients NAME (the node's own certificate is rejected)";

/** Returns null if no node is installed. */
export async function localNodeHint(env: Io['env']): Promise<string | null> {
  const path = env['QUORATE_CONFIG'] ?? '/etc/quorate/node.json';
  try {
    const { client, advertise, tls } = v.parse(settingsSchema, JSON.parse(await readFile(path, 'utf8')));
    const address = advertise ?? client.replace(/^(0\.0\.0\.0|\[::\])?:/u, '127.0.0.1:');
    const flags = `--endpoints ${address}${tls === null ? '' : ` ${TLS_FLAG}`}`;
    return `a node is installed on this host; if it is running, connect with ${flags}`;
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return null;
    // Only root and the service user can read an installed node's settings.
    return `a node is installed on this host; set --endpoints to the client address in ${path}, and add ${TLS_FLAG}`;
  }
}
