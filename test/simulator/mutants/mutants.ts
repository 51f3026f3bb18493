/** The table of mutants, from one file for each area. */
import { ACCESS_RULES } from './access-rules.mjs';
import { ADAPTERS } from './adapters.mjs';
import { ARCHIVE } from './archive.mjs';
import { CLIENT } from './client.mjs';
import { HISTORIES } from './histories.mjs';
import { KV } from './kv.mjs';
import { PLACEMENT } from './placement.mjs';
import { PROGRESS } from './progress.mjs';
import { QUEUES } from './queues.mjs';
import { RAFT } from './raft.mjs';
import { RECOVERY } from './recovery.mjs';
import { SERVER } from './server.mjs';
import { STORAGE } from './storage.mjs';
import { TRANSACTIONS } from './transactions.mjs';
import { WIRE } from './wire.mjs';

export const MUTANTS = [
  ...CLIENT,
  ...HISTORIES,
  ...KV,
  ...PLACEMENT,
  ...PROGRESS,
  ...QUEUES,
  ...RAFT,
  ...RECOVERY,
  ...SERVER,
  ...ACCESS_RULES,
  ...ADAPTERS,
  ...ARCHIVE,
  ...STORAGE,
  ...TRANSACTIONS,
  ...WIRE,
];

/** @param {string} name */
export function mutantNamed(name) {
  const mutant = MUTANTS.find((each) => each.name === name);
  if (mutant === undefined)
    throw new Error(`no mutant is called "${name}"; test/simulator/mutants lists them`);
  return mutant;
}
