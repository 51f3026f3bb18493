/** The table of mutants, from one file for each area. */
import { ACCESS_RULES } from './access-rules.ts';
import { ADAPTERS } from './adapters.ts';
import { ARCHIVE } from './archive.ts';
import { CLIENT } from './client.ts';
import { FOLLOWER_READS } from './follower-reads.ts';
import { HISTORIES } from './histories.ts';
import { KV } from './kv.ts';
import { LEVELS } from './levels.ts';
import { LOCKS } from './locks.ts';
import type { Mutant } from './mutant.ts';
import { PLACEMENT } from './placement.ts';
import { PROGRESS } from './progress.ts';
import { QUEUES } from './queues.ts';
import { RAFT } from './raft.ts';
import { RECOVERY } from './recovery.ts';
import { SERVER } from './server.ts';
import { STORAGE } from './storage.ts';
import { TRANSACTIONS } from './transactions.ts';
import { WIRE } from './wire.ts';

export const MUTANTS: readonly Mutant[] = [
  ...CLIENT,
  ...FOLLOWER_READS,
  ...HISTORIES,
  ...KV,
  ...LEVELS,
  ...LOCKS,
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

export function mutantNamed(name: string): Mutant {
  const mutant = MUTANTS.find((each) => each.name === name);
  if (mutant === undefined) {
    throw new Error(`no mutant is called "${name}"; test/simulator/mutants lists them`);
  }
  return mutant;
}
