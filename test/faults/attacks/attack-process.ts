/**
 * Runs one attack until it ends or receives SIGTERM: `node attack-process.mjs FILE TARGET`. The target is
 * JSON (attack.mjs).
 */
import os from 'node:os';
import { pathToFileURL } from 'node:url';

const stop = new AbortController();
process.once('SIGTERM', () => stop.abort());
const [file = '', target = ''] = process.argv.slice(2);
/** @type {{ attack: import('./attack.mjs').Attack }} */
const { attack } = await import(pathToFileURL(file).href);
/**
 * A real attacker has its own machines, so this process has a lower priority than the nodes and the honest
 * clients.
 */
if (!attack.isHonest) os.setPriority(19);
await attack.run({ ...JSON.parse(target), signal: stop.signal });
process.exit(0);
