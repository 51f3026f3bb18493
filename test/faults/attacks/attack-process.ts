/**
 * Runs one attack until it ends or receives SIGTERM:
 *
 *   node test/faults/attacks/attack-process.ts FILE TARGET
 *
 * TARGET is an `AttackContext` as JSON, without `signal`.
 */
import os from 'node:os';
import { pathToFileURL } from 'node:url';

import type { Attack } from './attack.ts';

const stop = new AbortController();
process.once('SIGTERM', () => stop.abort());
const [file = '', target = ''] = process.argv.slice(2);
const { attack }: { attack: Attack } = await import(pathToFileURL(file).href);
// A real attacker has its own machines, so this process has a lower priority than the nodes and the honest
// clients.
if (!attack.isHonest) os.setPriority(19);
await attack.run({ ...JSON.parse(target), signal: stop.signal });
process.exit(0);
