/** A client works with one cluster and one history. */
import { describe, expect, test } from 'vitest';

import {
  REVISION_READ_TIMEOUT_MS,
  SEED_TIMEOUT_MS,
} from '../../../src/client/engine/rules/timeouts-and-limits.ts';
import { EngineFixture, LOCAL_READ, READ, RENEWAL, readResponse, topology, WRITE } from './engine-fixture.ts';
import { failedResponse, putResponse } from './scripted-node.ts';

const ALL = ['a:1', 'b:1', 'c:1'];
const OLD = { clusterId: 'old', topology: topology(9, null) };

describe('a client whose addresses lead to two clusters', () => {
  test.each([
    ['a:1', 'b:1', 'c:1'],
    ['a:1', 'c:1', 'b:1'],
    ['c:1', 'a:1', 'b:1'],
  ])('sends nothing and names both, if they respond in the order %s, %s, %s', (...order) => {
    const fixture = new EngineFixture();
    const calls = [fixture.submit({ kind: 'connect' }), fixture.submit(WRITE), fixture.submit(LOCAL_READ)];
    for (const address of order) fixture.welcome(address, address === 'c:1' ? OLD : {});
    calls.push(fixture.submit(READ));
    expect(calls.map((id) => fixture.result(id))).toEqual(Array(4).fill('WRONG_CLUSTER not-applied'));
    expect(fixture.error(calls[0] ?? 0).message).toMatch(
      /a:1: .*cluster c1.*b:1: .*cluster c1.*c:1: .*cluster old/,
    );
    expect(ALL.flatMap((address) => fixture.sentTo(address))).toEqual([]);
  });

  test.each([
    ['an older membership than the other leader is an old copy', 0, 'WRONG_CLUSTER not-applied'],
    ['a newer membership has replaced the other leader', 9, undefined],
  ])('decides that a leader that is its own only member and has %s', (_name, membersIndex, result) => {
    const fixture = new EngineFixture();
    const write = fixture.submit(WRITE);
    const alone = topology(3, 'n1', ['a:1'], membersIndex);
    const grown = topology(2, 'n2', ALL, 5);
    for (const address of ALL) fixture.welcome(address, { topology: address === 'a:1' ? alone : grown });
    expect(fixture.result(write)).toBe(result);
  });

  test('uses the one that its options name, without waiting or warning', () => {
    const fixture = new EngineFixture({ clusterId: 'c1' });
    const write = fixture.submit(WRITE);
    fixture.welcome('c:1', OLD);
    fixture.welcome('a:1');
    expect(fixture.sentTo('a:1')).toEqual([`write ${write}`]);
    expect(fixture.warnings).toEqual([]);
  });

  // Guarantees: RESTORE-8
  test('keeps to its own and warns once, if the second one responds late', () => {
    const fixture = new EngineFixture({ seeds: ['a:1', 'c:1'], discover: false });
    const write = fixture.submit(WRITE, 60_000);
    fixture.welcome('a:1');
    fixture.advanceWithPongs(SEED_TIMEOUT_MS, ['a:1']);
    fixture.welcome('c:1', OLD);
    fixture.advanceWithPongs(6_000, ['a:1']);
    fixture.welcome('c:1', OLD);
    fixture.receive('a:1', putResponse(write));
    expect(fixture.result(write)).toBe('ok');
    expect(fixture.warnings).toMatchObject([{ code: 'WRONG_CLUSTER' }]);
    expect(fixture.engine.status().conflict?.message).toMatch(/a:1: cluster c1; c:1: .*cluster old/);
  });

  test('cancels its watches when it reaches only the other one, although one address is down', () => {
    const fixture = EngineFixture.threeNodes();
    fixture.watch({}, Infinity);
    for (const address of ALL) fixture.disconnect(address);
    fixture.advance(200);
    expect(fixture.watchUpdates).toEqual([]);
    fixture.welcome('a:1', { clusterId: 'restored' });
    expect(fixture.watchUpdates).toMatchObject([{ type: 'ended', error: { code: 'WRONG_CLUSTER' } }]);
  });

  test('names both instead of NO_QUORUM, if it has begun with the one without a leader', () => {
    const fixture = new EngineFixture({ seeds: ['a:1', 'c:1'], discover: false });
    const read = fixture.submit(READ, 2_000);
    fixture.welcome('c:1', OLD);
    fixture.advanceWithPongs(SEED_TIMEOUT_MS, ['c:1']);
    fixture.receive('c:1', failedResponse(read, 'NO_QUORUM'));
    fixture.welcome('a:1');
    fixture.advanceWithPongs(2_000, ['c:1']);
    expect(fixture.result(read)).toBe('WRONG_CLUSTER not-applied');
  });
});

function disconnected(): EngineFixture {
  const fixture = EngineFixture.threeNodes();
  for (const address of ALL) fixture.disconnect(address);
  fixture.advance(200);
  return fixture;
}

describe('a client whose cluster has stopped', () => {
  const REPLACED = 'the cluster was replaced by a different one at a:1; restart the application';
  const EMPTY = { ...failedResponse(0, 'NOT_BOOTSTRAPPED'), message: 'run quorate init' };

  test('says once that it was replaced, while the other new nodes are still empty', () => {
    const fixture = disconnected();
    fixture.receive('b:1', EMPTY);
    fixture.receive('a:1', failedResponse(0, 'WRONG_CLUSTER'));
    fixture.receive('c:1', failedResponse(0, 'WRONG_CLUSTER'));
    expect(fixture.warnings).toMatchObject([{ code: 'WRONG_CLUSTER', message: REPLACED }]);
    expect(fixture.error(fixture.submit(WRITE))).toMatchObject({ code: 'WRONG_CLUSTER', message: REPLACED });
  });

  test('does not repeat the advice of empty nodes to run init, and continues if its cluster returns', () => {
    const fixture = disconnected();
    for (const address of ALL) fixture.receive(address, EMPTY);
    expect(fixture.engine.outageError(fixture.now).message).toBe(
      'no endpoint could be reached (a:1, b:1, c:1: the node has no data; if the cluster was replaced, restart the application)',
    );
    fixture.advance(200);
    fixture.welcome('a:1');
    expect(fixture.engine.service(fixture.now)).toBe('available');
  });

  test('does not say that it was replaced if the other cluster is at an address that was never a member', () => {
    const fixture = new EngineFixture({ seeds: ['a:1', 'd:1'] });
    fixture.submit({ kind: 'connect' });
    fixture.welcome('a:1');
    fixture.advanceWithPongs(SEED_TIMEOUT_MS, ['a:1']);
    fixture.disconnect('a:1');
    fixture.receive('d:1', failedResponse(0, 'WRONG_CLUSTER'));
    expect(fixture.warnings).toMatchObject([{ message: expect.stringContaining('belong to two clusters') }]);
  });
});

test.each([
  ['refuses the connection', 5_000, 0],
  ['is silent', 5_000, SEED_TIMEOUT_MS],
  ['is silent', 200, 50],
])('if a node %s, a first call with a timeout of %d ms waits %d ms for it', (how, timeoutMs, waitMs) => {
  const fixture = new EngineFixture({ seeds: ['a:1', 'b:1'], discover: false });
  const connect = fixture.submit({ kind: 'connect' }, timeoutMs);
  fixture.welcome('a:1');
  expect(fixture.result(connect)).toBeUndefined();
  if (how !== 'is silent') fixture.disconnect('b:1');
  fixture.advance(waitMs);
  expect(fixture.result(connect)).toBe('ok');
});

function at50(): EngineFixture {
  const fixture = EngineFixture.threeNodes();
  fixture.receive('a:1', putResponse(fixture.submit(WRITE), 50));
  return fixture;
}

function reconnect(fixture: EngineFixture): void {
  for (const address of ALL) fixture.disconnect(address);
  fixture.advance(200);
  fixture.welcome('a:1');
}

describe('a client that has seen revision 50', () => {
  test('fails for good if a linearizable read has a lower one', () => {
    const fixture = at50();
    fixture.watch();
    const write = fixture.submit(WRITE);
    const read = fixture.submit(READ);
    fixture.receive('a:1', readResponse(read, 'linearizable', 49), putResponse(write, 51));
    expect([read, write, fixture.submit(LOCAL_READ)].map((id) => fixture.result(id))).toEqual([
      'HISTORY_FORKED not-applied',
      'HISTORY_FORKED unknown',
      'HISTORY_FORKED not-applied',
    ]);
    expect(fixture.watchUpdates).toMatchObject([{ type: 'ended', error: { code: 'HISTORY_FORKED' } }]);
    expect(fixture.closes).toHaveLength(3);
  });

  test('does not report a write with a lower one as done', () => {
    const fixture = at50();
    const write = fixture.submit(WRITE);
    fixture.receive('a:1', putResponse(write, 12));
    expect(fixture.result(write)).toBe('HISTORY_FORKED unknown');
  });

  test('sends no write after an outage until it knows that the cluster is not behind', () => {
    for (const [revision, sent, result] of [
      [50, 2, undefined],
      [49, 0, 'HISTORY_FORKED not-applied'],
    ] as const) {
      const fixture = at50();
      reconnect(fixture);
      const writes = [fixture.submit(WRITE), fixture.submit(RENEWAL)];
      fixture.answerRevisionRead('a:1', revision);
      expect(fixture.sentTo('a:1')).toHaveLength(sent);
      expect(writes.map((id) => fixture.result(id))).toEqual([result, result]);
    }
  });

  test('asks again if the cluster has no response for a long time', () => {
    const fixture = at50();
    reconnect(fixture);
    const write = fixture.submit(WRITE, 60_000);
    fixture.advanceWithPongs(REVISION_READ_TIMEOUT_MS - 1, ['a:1']);
    fixture.clearSent();
    fixture.advanceWithPongs(1, ['a:1']);
    const [, read = ''] = fixture.sentTo('a:1');
    expect(read).toMatch(/^read/);
    expect(fixture.result(write)).toBeUndefined();
  });

  test('accepts lower ones from local reads, and for requests that it had sent before', () => {
    const fixture = at50();
    const early = fixture.submit(RENEWAL);
    const read = fixture.submit(READ);
    const late = fixture.submit(WRITE);
    fixture.receive(
      'a:1',
      putResponse(late, 60),
      failedResponse(early, 'OVERLOADED'),
      readResponse(read, 'linearizable', 50),
    );
    fixture.advanceWithPongs(500);
    const local = fixture.submit(LOCAL_READ);
    for (const address of ALL) {
      fixture.receive(address, putResponse(early, 51), readResponse(local, 'local', 3));
    }
    expect([early, read, local].map((id) => fixture.result(id))).toEqual(['ok', 'ok', 'ok']);
  });

  test.each([
    ['has advanced to 80', 51, 80, 'ended'],
    ['begins in the future', 1_000, 999, 'progress'],
  ])('and whose watch %s meets revision 70 after an outage', (_how, from, revision, last) => {
    const fixture = at50();
    fixture.clearSent();
    fixture.watch({ from });
    for (const address of ALL) {
      const [watch] = fixture.framesTo(address).flat();
      if (watch?.type === 'watch') fixture.receive(address, { type: 'progress', id: watch.id, revision });
    }
    reconnect(fixture);
    const read = fixture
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
    fixture.receive('a:1', { ...response, id: read?.id ?? 0 });
    expect(fixture.watchUpdates.at(-1)?.type).toBe(last);
  });
});

describe('a client that meets a recovered cluster of its cluster', () => {
  const RECOVERED_CLUSTER = {
    clusterId: 'c2',
    originalClusters: ['c1'],
    topology: topology(1, 'n3', ['c:1'], 0),
  };

  test('switches to it, although the old leader still responds, and never goes back', () => {
    const fixture = new EngineFixture({ discover: false, seeds: ALL });
    const inFlight = fixture.submit(WRITE);
    for (const address of ALL) fixture.welcome(address, { topology: topology(9, 'n1') });
    fixture.disconnect('c:1');
    fixture.advanceWithPongs(2_000, ['a:1', 'b:1']);
    fixture.welcome('c:1', RECOVERED_CLUSTER);
    expect(fixture.result(inFlight)).toBe('UNAVAILABLE unknown');

    fixture.advanceWithPongs(1_000, ['c:1']);
    fixture.welcome('a:1', { topology: topology(9, 'n1') });
    fixture.clearSent();
    const write = fixture.submit(WRITE);
    expect(fixture.sentTo('c:1')).toEqual([`write ${write}`]);
    expect(fixture.engine.status()).toMatchObject({ clusterId: 'c2', leader: 'n3', conflict: null });
    expect(fixture.warnings).toEqual([]);
  });

  test.each([
    ['a:1', 'b:1', 'c:1'],
    ['c:1', 'a:1', 'b:1'],
  ])('uses it from the start, if the nodes respond in the order %s, %s, %s', (...order) => {
    const fixture = new EngineFixture();
    const write = fixture.submit(WRITE);
    for (const address of order) fixture.welcome(address, address === 'c:1' ? RECOVERED_CLUSTER : {});
    expect(ALL.map((address) => fixture.sentTo(address))).toEqual([[], [], [`write ${write}`]]);
  });
});
