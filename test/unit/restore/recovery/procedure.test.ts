/**
 * The decisions of `quorate recover`, with scripted reports. The simulator runs the procedure against real
 * nodes.
 */
import { expect, test } from 'vitest';

import type { LogSummary } from '../../../../src/admin/survivor-report.ts';
import { assessRecovery, type NodeResponse } from '../../../../src/restore/recovery/assessment.ts';
import { type RecoveryOptions, recover } from '../../../../src/restore/recovery/procedure.ts';
import { parseRecoveryRequest } from '../../../../src/server/recovery/steps.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';

const CLUSTER = 'c'.repeat(32);
const NOW_MS = Date.UTC(2026, 6, 1);

/** `voters` has the memberships of the log, such as `abc abc+cde`. `last` is `index@term`. */
function survivor(id: string, voters: string, last = '9@1', changes: Partial<LogSummary> = {}): NodeResponse {
  const [index = 0, term = 0] = last.split('@').map(Number);
  const voterLists = voters.split(' ').map((each) => each.split('+').map((half) => half.split('')));
  const names = [...new Set(voterLists.flat(2))];
  const times = { completeUntilMs: null, leaderLostAtMs: null, outageMs: null };
  const log = {
    last: { index, term },
    committedIndex: 1,
    revision: 1,
    isTrusted: true,
    voterLists,
    names,
    ...times,
    ...changes,
  };
  const state = { kind: 'running', log, leader: null, isSettled: true } as const;
  return {
    id,
    member: id,
    client: id,
    peer: id,
    zone: null,
    clients: [],
    members: names,
    lastClients: [],
    peers: { running: [], blocker: null },
    clusterId: CLUSTER,
    recoveryOrigin: null,
    state,
  };
}

function retired({ state, ...response }: NodeResponse, initialMember: string | null = null): NodeResponse {
  return 'log' in state
    ? { ...response, state: { kind: 'retired', log: state.log, initialMember } }
    : expect.unreachable();
}

test.for([
  ['a', 'ab', true],
  ['a', 'abc', false],
  ['ab', 'abcd', true],
  ['ab', 'abcde', false],
  ['ab', 'abcd+abcde', false],
  ['ab', 'abcde+abcd', false],
  ['ab', 'abcde abcde+abcd abcd', false],
  ['ax', 'abcd', false],
] as const)(
  'with the survivors %s and the voters %s, "nothing is lost" is %s',
  ([names, voters, isLossless]) => {
    expect(assessRecovery(names.split('').map((id) => survivor(id, voters)))).toMatchObject({ isLossless });
  },
);

test('the newest log is that of the highest term, then the longest, then that of the lowest name', () => {
  const logs = { a: '90@1', d: '8@2', c: '8@2', b: '7@2' };
  expect(
    assessRecovery(Object.entries(logs).map(([id, last]) => survivor(id, 'abcdefgh', last))).chosen?.id,
  ).toBe('c');
});

test('only survivors with the chosen log determine the outage', () => {
  const restarted = survivor('a', 'abcdefg');
  const lagging = survivor('b', 'abcdefg', '8@1', { outageMs: 60_000 });
  const upToDate = survivor('c', 'abcdefg', '9@1', { outageMs: 2_000 });
  expect(assessRecovery([restarted, lagging]).outageMs).toBeNull();
  expect(assessRecovery([restarted, lagging, upToDate]).outageMs).toBe(2_000);
});

const judge = (last: string) =>
  assessRecovery([survivor('a', 'abcd', last, { isTrusted: false }), survivor('b', 'abcd')]);

test('a survivor with a wrong state is not chosen, and counts only if its log is no newer than the chosen one', () => {
  expect(judge('9@1')).toMatchObject({ chosen: { id: 'b' }, isLossless: true });
  expect(judge('10@1')).toMatchObject({ chosen: { id: 'b' }, isLossless: false });
});

/** Runs the procedure until it would bootstrap. `onRetire` returns the log with which a node retires. */
async function stepsOf(
  responses: readonly NodeResponse[],
  options: Partial<RecoveryOptions> = {},
  onRetire: (node: NodeResponse) => NodeResponse = (node) => node,
): Promise<readonly string[]> {
  const nodes = new Map(responses.map((each) => [each.client, each]));
  const steps: string[] = [];
  let nowMs = 0;
  const defaults = { isDryRun: false, acceptsLoss: false, without: [], bumpRevision: null, timeoutMs: 5_000 };
  const ended = await recover(
    { ...defaults, endpoints: [...nodes.keys()], ...options },
    {
      ask: (client, request) => {
        const node = nodes.get(client) ?? expect.unreachable();
        if (request.step !== 'survey') steps.push(`${request.step} ${client}`);
        if (request.step === 'bootstrap') return Promise.reject(new Error('bootstrapped'));
        if (request.step === 'retire') nodes.set(client, retired(onRetire(node)));
        if (request.step === 'choose') nodes.set(client, retired(node, request.initialMember.id));
        return Promise.resolve(nodes.get(client) ?? null);
      },
      sleep: (ms) => Promise.resolve(void (nowMs += ms)),
      now: () => nowMs,
      timeOfDayMs: () => NOW_MS,
      assessed: () => {},
      progress: () => {},
    },
  ).then(
    ({ kind }) => kind,
    (error: Error) => error.message,
  );
  return [...steps, ended];
}

const HALF = [survivor('a', 'abcd'), survivor('b', 'abcd')];

const CONFIRMED = { without: ['c', 'd'] };

const grown = (node: NodeResponse): NodeResponse => (node.id === 'b' ? survivor('b', 'abcd', '10@1') : node);

test('the log is chosen after the survivors have retired, because it can grow until then', async () => {
  expect(await stepsOf(HALF, CONFIRMED, grown)).toEqual([
    'retire a',
    'retire b',
    'choose b',
    'choose a',
    'bootstrap b',
    'bootstrapped',
  ]);
});

test('if a log has more voters after retiring, the command stops and asks for --accept-loss', async () => {
  const steps = await stepsOf(HALF, CONFIRMED, ({ id }) => survivor(id, 'abcd abcde+abcd', '10@1'));
  expect(steps).toEqual(['retire a', 'retire b', expect.stringContaining('may be lost')]);
});

test.for([
  ['a dry run', HALF, { isDryRun: true }, 'possible'],
  ['a majority', [...HALF, survivor('c', 'abcd')], { acceptsLoss: true }, 'a quorum of voters is running'],
  ['a possible loss', HALF.slice(1), {}, 'may be lost'],
  ['a clock before the revision', [survivor('a', 'ab', '9@1', { revision: 7e15 })], {}, 'the system time is'],
  [
    'a missing half that is not confirmed as off',
    HALF,
    { acceptsLoss: true, without: ['c'] },
    'recovering both halves would cause split brain',
  ],
  ['an unknown name', HALF, { without: ['x'] }, 'unknown member'],
  [
    'two clusters',
    [survivor('a', 'ab'), { ...survivor('b', 'ab'), clusterId: 'other' }],
    {},
    'different clusters',
  ],
  [
    'a missing initial member',
    HALF.map((each) => retired(each, 'c')),
    { acceptsLoss: true },
    '--without|chose c',
  ],
] as const)('%s changes nothing', async ([, responses, options, message]) => {
  expect(await stepsOf(responses, options)).toEqual([expect.stringMatching(message)]);
});

const CARELESS = { endpoints: ['c'], acceptsLoss: true };

test.for([[[]], [['a', 'b']]] as const)(
  'the command finds a majority at its last known addresses, with --without %j',
  async ([without]) => {
    const lastClients = ['a', 'b'].map((id) => ({ id, address: id }));
    const responses = [
      survivor('a', 'abc'),
      survivor('b', 'abc'),
      { ...retired(survivor('c', 'abc')), lastClients },
    ];
    expect(await stepsOf(responses, { ...CARELESS, without })).toEqual([
      expect.stringContaining('a quorum of voters is running'),
    ]);
  },
);

test('a majority that returns after the survivors have retired aborts the command', async () => {
  const peers = { running: ['a', 'b'], blocker: 'a is the leader' };
  expect(await stepsOf([survivor('c', 'abc')], CARELESS, (node) => ({ ...node, peers }))).toEqual([
    'retire c',
    expect.stringContaining('a is the leader'),
  ]);
});

test('the assessment says why each member takes no part', () => {
  const responses = [{ ...survivor('a', 'abcde'), peers: { running: ['c'], blocker: null } }];
  const { absences } = assessRecovery(responses, {
    excluded: [survivor('b', 'abcde')],
    asked: ['b', 'c', 'd'],
  });
  expect(absences.map(({ why }) => why)).toEqual(['excluded', 'peers-only', 'no-response', 'not-contacted']);
});

test.for([
  ['its settings', { members: ['a', 'c'] }],
  ['a last known address', { lastClients: [{ id: 'c', address: 'c' }] }],
  ['a peer poll', { peers: { running: ['c'], blocker: null } }],
])('a member that an empty node knows only from %s is listed', ([, knowledge]) => {
  const empty = { ...survivor('a', 'a'), state: { kind: 'empty' as const } };
  expect(assessRecovery([Object.assign(empty, knowledge)]).absences).toMatchObject([{ id: 'c' }]);
});

const RECOVERY_ORIGIN = {
  originalClusters: ['old'],
  lastIndex: 9,
  revision: 1,
  terms: [],
  earlier: [],
  survivors: ['a', 'b'],
  formerPeers: [],
};

test('a node that has joined a recovered cluster, but has not fetched its data, bootstraps nothing', async () => {
  const joined = { ...survivor('b', 'a', '0@0'), recoveryOrigin: RECOVERY_ORIGIN };
  expect(await stepsOf([joined], { acceptsLoss: true })).toEqual([
    expect.stringContaining('no reachable node has the data of the recovered cluster'),
  ]);
});

test('the command names a survivor that is lost while it joins, and does not wait for it with --without', async () => {
  const { state, ...initialMember } = survivor('a', 'a', '11@2', { names: ['a', 'b'] });
  if (state.kind !== 'running') expect.unreachable();
  const responses = [
    { ...initialMember, recoveryOrigin: RECOVERY_ORIGIN, state: { ...state, leader: 'a', isSettled: false } },
  ];
  expect(await stepsOf(responses)).toEqual([expect.stringContaining('No response from b')]);
  expect(await stepsOf(responses, { without: ['b'] })).toEqual([expect.stringContaining('is waiting for b')]);
});

test('a missing initial member can be given up, which counts as a loss', async () => {
  const responses = HALF.map((each) => retired(each, 'c'));
  expect(await stepsOf(responses, { without: ['c'] })).toEqual([expect.stringContaining('may be lost')]);
  expect(await stepsOf(responses, { ...CONFIRMED, acceptsLoss: true })).toContain('bootstrap a');
});

test('if a newer log turns up, the earlier initial member withdraws before the others forget it', async () => {
  const responses = [
    retired(survivor('a', 'abcdef', '10@1')),
    ...['b', 'c'].map((id) => retired(survivor(id, 'abcdef'), 'c')),
  ];
  expect(await stepsOf(responses, { without: ['d', 'e', 'f'] })).toEqual([
    'choose c',
    'choose a',
    'choose b',
    'bootstrap a',
    'bootstrapped',
  ]);
});

test.for([
  ['survey', null],
  ['survey', '{"timeOfDayMs":1e300}'],
  ['erase', `{"timeOfDayMs":1,"clusterId":"${CLUSTER}"}`],
  ['retire', `{"timeOfDayMs":1,"clusterId":"${CLUSTER}","clients":["no address"]}`],
  [
    'choose',
    `{"timeOfDayMs":1,"clusterId":"${CLUSTER}","initialMember":{"id":"n1","address":"a:1"},"replaces":null}`,
  ],
  ['bootstrap', `{"timeOfDayMs":1,"clusterId":"${CLUSTER}","invited":[{"id":"","zone":null}]}`],
] as const)('a node rejects the step %s with %s', ([step, json]) => {
  expect(() => parseRecoveryRequest(step, json)).toThrow('invalid recovery step');
});

test.for([
  { lostResponses: 0, outcome: 'not-applied' },
  { lostResponses: 1, outcome: 'unknown' },
])(
  'a rejection after $lostResponses lost responses has the outcome $outcome',
  async ({ lostResponses, outcome }) => {
    let stepCount = 0;
    const recovery = recover(
      {
        endpoints: ['a'],
        isDryRun: false,
        acceptsLoss: true,
        without: [],
        bumpRevision: null,
        timeoutMs: 5_000,
      },
      {
        ask: (_, { step }) => {
          if (step === 'survey') return Promise.resolve(survivor('a', 'abc'));
          stepCount += 1;
          if (stepCount <= lostResponses) return Promise.resolve(null);
          return Promise.reject(new QuorateError('OVERLOADED', 'too many requests'));
        },
        sleep: () => Promise.resolve(),
        now: () => 0,
        timeOfDayMs: () => NOW_MS,
        assessed: () => {},
        progress: () => {},
      },
    );
    await expect(recovery).rejects.toMatchObject({ code: 'OVERLOADED', outcome });
  },
);
