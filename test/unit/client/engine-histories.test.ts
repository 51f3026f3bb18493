/** A client works with one cluster and one history. */
import { describe, expect, test } from 'vitest';

import {
  REVISION_READ_TIMEOUT_MS,
  SEED_TIMEOUT_MS,
} from '../../../src/client/engine/rules/timeouts-and-limits.ts';
import { answered, EngineBench, LOCAL_READ, READ, RENEWAL, topology, WRITE } from './engine-fixture.ts';
import { failed, written } from './scripted-node.ts';

const ALL = ['a:1', 'b:1', 'c:1'];
const OLD = { clusterId: 'old', topology: topology(9, null) };

describe('a client whose addresses lead to two clusters', () => {
  test.each([
    ['a:1', 'b:1', 'c:1'],
    ['a:1', 'c:1', 'b:1'],
    ['c:1', 'a:1', 'b:1'],
  ])('sends nothing and names both, if they respond in the order %s, %s, %s', (...order) => {
    const bench = new EngineBench();
    const calls = [bench.submit({ kind: 'connect' }), bench.submit(WRITE), bench.submit(LOCAL_READ)];
    for (const address of order) bench.welcome(address, address === 'c:1' ? OLD : {});
    calls.push(bench.submit(READ));
    expect(calls.map((id) => bench.result(id))).toEqual(Array(4).fill('WRONG_CLUSTER not-applied'));
    expect(bench.error(calls[0] ?? 0).message).toMatch(
      /a:1: .*cluster c1.*b:1: .*cluster c1.*c:1: .*cluster old/,
    );
    expect(ALL.flatMap((address) => bench.sentTo(address))).toEqual([]);
  });

  test.each([
    ['an older membership than the other leader is an old copy', 0, 'WRONG_CLUSTER not-applied'],
    ['a newer membership has replaced the other leader', 9, undefined],
  ])('decides that a leader that is its own only member and has %s', (_name, membersIndex, result) => {
    const bench = new EngineBench();
    const write = bench.submit(WRITE);
    const [alone, grown] = [topology(3, 'n1', ['a:1'], membersIndex), topology(2, 'n2', ALL, 5)];
    for (const address of ALL) bench.welcome(address, { topology: address === 'a:1' ? alone : grown });
    expect(bench.result(write)).toBe(result);
  });

  test('uses the one that its options name, without waiting or warning', () => {
    const bench = new EngineBench({ clusterId: 'c1' });
    const write = bench.submit(WRITE);
    bench.welcome('c:1', OLD);
    bench.welcome('a:1');
    expect(bench.sentTo('a:1')).toEqual([`write ${write}`]);
    expect(bench.warnings).toEqual([]);
  });

  // Guarantees: RESTORE-8
  test('keeps to its own and warns once, if the second one responds late', () => {
    const bench = new EngineBench({ seeds: ['a:1', 'c:1'], discover: false });
    const write = bench.submit(WRITE, 60_000);
    bench.welcome('a:1');
    bench.passAlive(SEED_TIMEOUT_MS, ['a:1']);
    bench.welcome('c:1', OLD);
    bench.passAlive(6_000, ['a:1']);
    bench.welcome('c:1', OLD);
    bench.say('a:1', written(write));
    expect(bench.result(write)).toBe('ok');
    expect(bench.warnings).toMatchObject([{ code: 'WRONG_CLUSTER' }]);
    expect(bench.engine.status().conflict?.message).toMatch(/a:1: cluster c1; c:1: .*cluster old/);
  });

  test('cancels its watches when it reaches only the other one, although one address is down', () => {
    const bench = EngineBench.threeNodes();
    bench.watch({}, Infinity);
    for (const address of ALL) bench.cut(address);
    bench.pass(200);
    expect(bench.news).toEqual([]);
    bench.welcome('a:1', { clusterId: 'restored' });
    expect(bench.news).toMatchObject([{ type: 'ended', error: { code: 'WRONG_CLUSTER' } }]);
  });

  test('names both instead of NO_QUORUM, if it has begun with the one without a leader', () => {
    const bench = new EngineBench({ seeds: ['a:1', 'c:1'], discover: false });
    const read = bench.submit(READ, 2_000);
    bench.welcome('c:1', OLD);
    bench.passAlive(SEED_TIMEOUT_MS, ['c:1']);
    bench.say('c:1', failed(read, 'NO_QUORUM'));
    bench.welcome('a:1');
    bench.passAlive(2_000, ['c:1']);
    expect(bench.result(read)).toBe('WRONG_CLUSTER not-applied');
  });
});

function disconnected(): EngineBench {
  const bench = EngineBench.threeNodes();
  for (const address of ALL) bench.cut(address);
  bench.pass(200);
  return bench;
}

describe('a client whose cluster has stopped', () => {
  const REPLACED = 'the cluster was replaced by a different one at a:1; restart the application';
  const EMPTY = { ...failed(0, 'NOT_BOOTSTRAPPED'), message: 'run quorate init' };

  test('says once that it was replaced, while the other new nodes are still empty', () => {
    const bench = disconnected();
    bench.say('b:1', EMPTY);
    bench.say('a:1', failed(0, 'WRONG_CLUSTER'));
    bench.say('c:1', failed(0, 'WRONG_CLUSTER'));
    expect(bench.warnings).toMatchObject([{ code: 'WRONG_CLUSTER', message: REPLACED }]);
    expect(bench.error(bench.submit(WRITE))).toMatchObject({ code: 'WRONG_CLUSTER', message: REPLACED });
  });

  test('does not repeat the advice of empty nodes to run init, and continues if its cluster returns', () => {
    const bench = disconnected();
    for (const address of ALL) bench.say(address, EMPTY);
    expect(bench.engine.outageError(bench.now).message).toBe(
      'no endpoint could be reached (a:1, b:1, c:1: the node has no data; if the cluster was replaced, restart the application)',
    );
    bench.pass(200);
    bench.welcome('a:1');
    expect(bench.engine.service(bench.now)).toBe('available');
  });

  test('does not say that it was replaced if the other cluster is at an address that was never a member', () => {
    const bench = new EngineBench({ seeds: ['a:1', 'd:1'] });
    bench.submit({ kind: 'connect' });
    bench.welcome('a:1');
    bench.passAlive(SEED_TIMEOUT_MS, ['a:1']);
    bench.cut('a:1');
    bench.say('d:1', failed(0, 'WRONG_CLUSTER'));
    expect(bench.warnings).toMatchObject([{ message: expect.stringContaining('belong to two clusters') }]);
  });
});

test.each([
  ['refuses the connection', 5_000, 0],
  ['is silent', 5_000, SEED_TIMEOUT_MS],
  ['is silent', 200, 50],
])('if a node %s, a first call with a timeout of %d ms waits %d ms for it', (how, timeoutMs, waitMs) => {
  const bench = new EngineBench({ seeds: ['a:1', 'b:1'], discover: false });
  const connect = bench.submit({ kind: 'connect' }, timeoutMs);
  bench.welcome('a:1');
  expect(bench.result(connect)).toBeUndefined();
  if (how !== 'is silent') bench.cut('b:1');
  bench.pass(waitMs);
  expect(bench.result(connect)).toBe('ok');
});

function at50(): EngineBench {
  const bench = EngineBench.threeNodes();
  bench.say('a:1', written(bench.submit(WRITE), 50));
  return bench;
}

function reconnect(bench: EngineBench): void {
  for (const address of ALL) bench.cut(address);
  bench.pass(200);
  bench.welcome('a:1');
}

describe('a client that has seen revision 50', () => {
  test('fails for good if a linearizable read has a lower one', () => {
    const bench = at50();
    bench.watch();
    const [write, read] = [bench.submit(WRITE), bench.submit(READ)];
    bench.say('a:1', answered(read, 'linearizable', 49), written(write, 51));
    expect([read, write, bench.submit(LOCAL_READ)].map((id) => bench.result(id))).toEqual([
      'HISTORY_FORKED not-applied',
      'HISTORY_FORKED unknown',
      'HISTORY_FORKED not-applied',
    ]);
    expect(bench.news).toMatchObject([{ type: 'ended', error: { code: 'HISTORY_FORKED' } }]);
    expect(bench.closes).toHaveLength(3);
  });

  test('does not report a write with a lower one as done', () => {
    const bench = at50();
    const write = bench.submit(WRITE);
    bench.say('a:1', written(write, 12));
    expect(bench.result(write)).toBe('HISTORY_FORKED unknown');
  });

  test('sends no write after an outage until it knows that the cluster is not behind', () => {
    for (const [revision, sent, result] of [
      [50, 2, undefined],
      [49, 0, 'HISTORY_FORKED not-applied'],
    ] as const) {
      const bench = at50();
      reconnect(bench);
      const writes = [bench.submit(WRITE), bench.submit(RENEWAL)];
      bench.tellRevision('a:1', revision);
      expect(bench.sentTo('a:1')).toHaveLength(sent);
      expect(writes.map((id) => bench.result(id))).toEqual([result, result]);
    }
  });

  test('asks again if the cluster has no response for a long time', () => {
    const bench = at50();
    reconnect(bench);
    const write = bench.submit(WRITE, 60_000);
    bench.passAlive(REVISION_READ_TIMEOUT_MS - 1, ['a:1']);
    bench.forgetSent();
    bench.passAlive(1, ['a:1']);
    const [, read = ''] = bench.sentTo('a:1');
    expect(read).toMatch(/^read/);
    expect(bench.result(write)).toBeUndefined();
  });

  test('accepts lower ones from local reads, and for requests that it had sent before', () => {
    const bench = at50();
    const [early, read, late] = [bench.submit(RENEWAL), bench.submit(READ), bench.submit(WRITE)];
    bench.say('a:1', written(late, 60), failed(early, 'OVERLOADED'), answered(read, 'linearizable', 50));
    bench.passAlive(500);
    const local = bench.submit(LOCAL_READ);
    for (const address of ALL) bench.say(address, written(early, 51), answered(local, 'local', 3));
    expect([early, read, local].map((id) => bench.result(id))).toEqual(['ok', 'ok', 'ok']);
  });

  test.each([
    ['has advanced to 80', 51, 80, 'ended'],
    ['begins in the future', 1_000, 999, 'progress'],
  ])('and whose watch %s meets revision 70 after an outage', (_how, from, revision, last) => {
    const bench = at50();
    bench.forgetSent();
    bench.watch({ from });
    for (const address of ALL) {
      const [watch] = bench.framesTo(address).flat();
      if (watch?.type === 'watch') bench.say(address, { type: 'progress', id: watch.id, revision });
    }
    reconnect(bench);
    const read = bench
      .framesTo('a:1')
      .flat()
      .find((message) => message.type === 'read');
    const result = { type: 'get', records: [] } as const;
    const response = {
      type: 'readResponse',
      term: 1,
      revision: 70,
      level: 'linearizable',
      ageMs: 0,
      result,
    } as const;
    bench.say('a:1', { ...response, id: read?.id ?? 0 });
    expect(bench.news.at(-1)?.type).toBe(last);
  });
});

describe('a client that meets a recovered cluster of its cluster', () => {
  const RECOVERED_CLUSTER = {
    clusterId: 'c2',
    originalClusters: ['c1'],
    topology: topology(1, 'n3', ['c:1'], 0),
  };

  test('switches to it, although the old leader still responds, and never goes back', () => {
    const bench = new EngineBench({ discover: false, seeds: ALL });
    const inFlight = bench.submit(WRITE);
    for (const address of ALL) bench.welcome(address, { topology: topology(9, 'n1') });
    bench.cut('c:1');
    bench.passAlive(2_000, ['a:1', 'b:1']);
    bench.welcome('c:1', RECOVERED_CLUSTER);
    expect(bench.result(inFlight)).toBe('UNAVAILABLE unknown');

    bench.passAlive(1_000, ['c:1']);
    bench.welcome('a:1', { topology: topology(9, 'n1') });
    bench.forgetSent();
    const write = bench.submit(WRITE);
    expect(bench.sentTo('c:1')).toEqual([`write ${write}`]);
    expect(bench.engine.status()).toMatchObject({ clusterId: 'c2', leader: 'n3', conflict: null });
    expect(bench.warnings).toEqual([]);
  });

  test.each([
    ['a:1', 'b:1', 'c:1'],
    ['c:1', 'a:1', 'b:1'],
  ])('uses it from the start, if the nodes respond in the order %s, %s, %s', (...order) => {
    const bench = new EngineBench();
    const write = bench.submit(WRITE);
    for (const address of order) bench.welcome(address, address === 'c:1' ? RECOVERED_CLUSTER : {});
    expect(ALL.map((address) => bench.sentTo(address))).toEqual([[], [], [`write ${write}`]]);
  });
});
