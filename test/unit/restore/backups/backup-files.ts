import type { StateMachine } from '../../../../src/kv/index.ts';
import { encodeStateAsBackup } from '../../../../src/restore/backups/backup-of-state.ts';
import { MEMBERS } from '../../storage/log-calls.ts';

export async function backupOf(machine: StateMachine, stateAtMs?: number): Promise<Buffer> {
  const last = { index: machine.appliedIndex, term: 3 };
  const origin = { clusterId: 'c'.repeat(32), last, term: 3, membership: MEMBERS, stateAtMs };
  const pieces: Uint8Array[] = [];
  for await (const piece of encodeStateAsBackup(machine, origin)) pieces.push(piece.slice());
  return Buffer.concat(pieces);
}
