import { type ParsedStatus, parseStatus } from '../../src/health/status.ts';

/** Returns the status of a healthy node with n1 as the leader, with these changes, as the commands and the page read it. */
export function knownStatus(id: string, changes: object = {}): ParsedStatus {
  const status = parseStatus({
    id,
    phase: 'serving',
    waitingFor: '',
    cluster: 'test',
    clusterId: 'c',
    role: id === 'n1' ? 'leader' : 'follower',
    term: 4,
    leader: 'n1',
    commitIndex: 9,
    appliedIndex: 9,
    revision: 5,
    keyCount: 3,
    members: [],
    ...changes,
  });
  if (status === null) throw new Error(`the changes for ${id} do not fit the schema of a status`);
  return status;
}
