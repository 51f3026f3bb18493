import type { StateMachine } from '../../../../src/kv/index.ts';
import { encodeStateAsBackup } from '../../../../src/restore/backups/backup-of-state.ts';
import { MEMBERS } from '../../storage/log-calls.ts';

export async function backupOf(machine: StateMachine, stateAtMs?: number, level?: number): Promise<Buffer> {
  const last = { index: machine.appliedIndex, term: 3 };
  const membership = level === undefined ? MEMBERS : { ...MEMBERS, level };
  const origin = { clusterId: 'c'.repeat(32), last, term: 3, membership, stateAtMs };
  const pieces: Uint8Array[] = [];
  for await (const piece of encodeStateAsBackup(machine, origin)) pieces.push(piece.slice());
  return Buffer.concat(pieces);
}
