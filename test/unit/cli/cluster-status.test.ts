import { describe, expect, test } from 'vitest';

import type { NodeStatus } from '../../../src/admin/status.ts';
import { buildReport } from '../../../src/cli/cluster/fetch-status.ts';
import { printStatus } from '../../../src/cli/cluster/status-table.ts';
import { Output } from '../../../src/cli/terminal/output.ts';
import { diagnose, unhealthyReason, writeRejectionReason } from '../../../src/health/diagnose.ts';
import { buildClusterReport, type ClusterReport } from '../../../src/health/report.ts';
import { knownStatus, type StatusChanges } from '../../support/known-status.ts';
import { fakeIo } from './fake-io.ts';

const MIB = 1_024 * 1_024;

/** The report of three healthy nodes with n1 as the leader, with the given changes for each. */
function report(...states: readonly StatusChanges[]): ClusterReport {
  const nodes = ['n1', 'n2', 'n3'].map((id, place) => {
    const values = { memoryBytes: 3 * MIB, coldBytes: 0 };
    const status = knownStatus(id, {
      term: 1,
      freeBytes: 80_000 * MIB,
      reserveBytes: 256 * MIB,
      values,
      ...states[place],
    });
    return { id, client: `127.0.0.1:74${place}0`, status, error: null };
  });
  return { nodes, leader: 'n1', term: 1 };
}

/** Returns the table as it is shown on a terminal. */
async function table(columns: number, of: ClusterReport): Promise<readonly string[]> {
  const io = fakeIo({ columns });
  await printStatus(new Output(io.stdout, { format: 'table', color: false, lines: true }), of, {
    findings: [],
    zones: [],
  });
  return io.captured.out().trimEnd().split('\n');
}

/** The member list of a node that knows only its own address. */
function membersFor(self: string): NodeStatus['members'] {
  return ['n1', 'n2', 'n3'].map((id) => ({
    id,
    client: id === self ? `at-${id}:1` : '',
    peer: '',
    zone: null,
    role: 'voter',
    linked: true,
    isStalled: false,
  }));
}

/** The report when the nodes in `up` answer, and those at the addresses of `silent` do not. */
function heard(
  up: readonly string[],
  silent: readonly string[],
  leader: string | null = 'n1',
): ClusterReport {
  const { nodes } = report(...['n1', 'n2', 'n3'].map((id) => ({ members: membersFor(id), leader })));
  const rejected = silent.map((client) => ({ client, status: null, error: 'ECONNREFUSED' }));
  return buildReport([...nodes.filter(({ id }) => up.includes(id)), ...rejected], new Map());
}

/** Returns a column of the table with its heading. */
async function column(place: number, ...states: readonly StatusChanges[]): Promise<unknown> {
  const io = fakeIo();
  await printStatus(
    new Output(io.stdout, { format: 'table', color: false, lines: true }),
    report(...states),
    { findings: [], zones: [] },
  );
  const lines = io.captured.out().trimEnd().split('\n');
  return lines.map((line) => line.split(/ {2,}/u)[place]);
}

describe('the status of a cluster', () => {
  test.each(['table', 'raw', 'json'] as const)(
    'shows the leader of an older term as stale-leader, as %s',
    async (format) => {
      const statesWith = async (second: Partial<NodeStatus>): Promise<unknown> => {
        const io = fakeIo();
        const { nodes } = report(
          { members: membersFor('n1') },
          { role: 'leader', leader: 'n2', term: 2, ...second },
        );
        const out = new Output(io.stdout, { format, color: false, lines: true });
        await printStatus(out, buildClusterReport(nodes), { findings: [], zones: [] });
        return io.captured.out().match(/(?<=\s|"role":")(?:leader|stale-leader|follower)/gu);
      };
      expect(await statesWith({})).toEqual(['stale-leader', 'leader', 'follower']);
      expect(await statesWith({ clusterId: 'another' })).toEqual(['leader', 'leader', 'follower']);
    },
  );

  test('shows the free disk space of each node, and which ones are low on it', async () => {
    const lowDiskMembers = ['n2'];
    const states = [{ lowDiskMembers }, { lowDiskMembers, freeBytes: 120.9 * MIB }, { freeBytes: null }];
    expect(await column(8, ...states)).toEqual(['DISK FREE', '78 GiB', '120 MiB (low)', '-']);
  });

  test('shows the amount of values in memory and on disk', async () => {
    const values = { memoryBytes: 1_024 * MIB, coldBytes: 2.5 * 1_024 * MIB };
    const states = [{}, { values }, { values: { memoryBytes: 2_000, coldBytes: 0 } }];
    expect(await column(7, ...states)).toEqual(['VALUES', '3 MiB', '1 GiB + 2.5 GiB on disk', '1.9 KiB']);
  });

  test('shows corruption that a node has found on its disk', () => {
    const corrupt = ['the log at index 5', 'snapshot 9-0000000a'];
    expect(unhealthyReason(report({}, { integrity: { undecided: null, corrupt } }))).toBe(
      'n2 is replacing corrupt data: the log at index 5, snapshot 9-0000000a. Check whether the disk is failing',
    );
  });

  test('passes the check with a degraded disk, because a restart may fix it', () => {
    expect(unhealthyReason(report({}, { isDiskDegraded: true }))).toBeNull();
  });

  test('is healthy only if no disk is low on space, and shows when writes are rejected', () => {
    expect(unhealthyReason(report())).toBeNull();
    const short = { lowDiskMembers: ['n2', 'n3'], freeBytes: 120 * MIB };
    expect(unhealthyReason(report({}, short))).toBe(
      'low disk space on n2: 120 MiB left, needs 320 MiB after falling below its reserve of 256 MiB. Free up space, or lower --disk-reserve-bytes if it is too high',
    );
    expect(unhealthyReason(report({ rejectsGrowth: true }, short, short))).toContain(
      'writes that grow the store are rejected: low disk space on n2 (120 MiB left, needs 320 MiB), n3 (120 MiB left, needs 320 MiB)',
    );
  });

  test('is not healthy while two processes run with the same node id', () => {
    expect(unhealthyReason(report({ duplicateIds: ['n3'] }, { duplicateIds: ['n3'] }))).toContain(
      'two processes are running as n3, one of them with a copy of its data: stop the one',
    );
  });

  test('is not healthy while a member is down, whatever its address is', () => {
    expect(unhealthyReason(heard(['n1', 'n2'], []))).toContain('n3 is not reachable');
    expect(heard(['n1', 'n2'], ['a:1']).nodes[2]).toMatchObject({ id: 'n3', client: 'a:1' });
    expect(heard(['n1'], ['a:1', 'b:1']).nodes[2]).toMatchObject({
      id: 'n3',
      client: '',
      error: 'no other node is connected to it (tried a:1 ECONNREFUSED, b:1 ECONNREFUSED)',
    });
  });

  test('is not healthy while the replacement of a lost data directory is still a learner', () => {
    const members = membersFor('n1').map((member) => Object.assign(member, { linked: member.id !== 'n3' }));
    expect(unhealthyReason(report({ members }))).toBe(
      'n1 is the leader, but n3 is not connected to it as a voter',
    );
  });

  test('is not healthy while a running member does not know that its vote is committed', () => {
    const members = membersFor('n1');
    expect(unhealthyReason(report({ members }, {}, { hasVote: false }))).toBe(
      'n3 is resyncing from its peers: it is not a voter yet, so keep the other nodes running',
    );
  });

  test('is healthy if all members respond, even if other endpoints do not', () => {
    expect(unhealthyReason(heard(['n1', 'n2', 'n3'], ['a:1']))).toBeNull();
  });

  test('stays healthy while a learner is unreachable, and does not show the learner as dead', async () => {
    const members = ['n1', 'n2', 'n3', 'n4'].map((id) => ({
      id,
      client: `at-${id}:1`,
      peer: '',
      role: id === 'n4' ? 'learner' : 'voter',
      zone: null,
      linked: true,
    }));
    // n2 does not know yet that n5 was removed.
    const left = { id: 'n5', client: '', peer: '', role: 'voter', zone: null, linked: false };
    const { nodes } = report({ members }, { members: [...members, left] }, { members });
    const silent = { client: 'at-n4:1', status: null, error: 'ECONNREFUSED' };
    const joining = buildReport([...nodes, silent], new Map());
    expect(unhealthyReason(joining)).toBeNull();
    expect((await table(200, joining)).slice(4)).toEqual([
      expect.stringMatching(/^n4 {4}learner {3}- .* at-n4:1$/u),
      'n4: ECONNREFUSED',
    ]);
  });

  test('is not healthy while a node knows no leader or a different one', () => {
    expect(unhealthyReason(report({}, {}, { leader: null }))).toBe('n1 is the leader, but n3 has no leader');
    expect(unhealthyReason(report({}, { leader: 'n2' }))).toBe('n1 is the leader, but n2 follows n2');
  });

  test('says why writes are rejected: a full disk or no leader', () => {
    expect(writeRejectionReason(report({}, { leader: null }))).toBeNull();
    const full = { lowDiskMembers: ['n1'], freeBytes: 2 * MIB, rejectsGrowth: true };
    expect(writeRejectionReason(report(full))).toContain(
      'writes that grow the store are rejected: low disk space on n1 (2 MiB left,',
    );
    const lonely = heard(['n2'], [], null);
    expect(writeRejectionReason(lonely)).toMatch(/^there is no leader/u);
    expect(unhealthyReason(lonely)).toMatch(
      /^there is no leader.*; n1 is not reachable.*The same applies to n3/u,
    );
  });

  test('shows a leader that exists but cannot be reached from here', () => {
    const outside = heard(['n2'], []);
    expect(unhealthyReason(outside)).toMatch(
      /^n1 is not reachable from this client.*; n3 is not reachable from this client/u,
    );
    expect(diagnose(outside).leader).toBe('n1');
    expect(writeRejectionReason(outside)).toBeNull();
  });

  test('keeps addresses and reasons complete on a narrow terminal, and omits less important columns', async () => {
    const waitingFor = 'its memory is behind the log: asking n1, n3 for what it had promised to whom';
    const client = '127.0.0.1:7400';
    expect(await table(50, report({}, { phase: 'repairing', waitingFor }))).toEqual([
      'NODE  STATE      TERM  DISK FREE  CLIENT',
      `n1    leader     1     78 GiB     ${client}`,
      'n2    repairing  1     78 GiB     127.0.0.1:7410',
      'n3    follower   1     78 GiB     127.0.0.1:7420',
      `n2: ${waitingFor}`,
    ]);
    expect((await table(200, report()))[0]).toContain('COMMIT  APPLIED  REVISION  KEYS  VALUES');
  });

  test('is not healthy while nodes have different states at one index and no state has a majority', () => {
    const undecided = 'node states diverge at index 7 (n1, n2), and none has a majority';
    expect(unhealthyReason(report({ integrity: { undecided, corrupt: [] } }))).toContain(undecided);
  });
});

test('a node that also responds behind a load balancer is reported with its own address', () => {
  const status = knownStatus('n1', { members: membersFor('n1') });
  const responses = ['balancer:1', 'at-n1:1'].map((client) => ({ client, status, error: null }));

  for (const each of [responses, responses.toReversed()]) {
    expect(buildReport(each, new Map()).nodes[0]?.client).toBe('at-n1:1');
  }
});
