import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import { Cluster } from '../../support/harness/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from './cli-process.ts';

let cluster: Cluster;
const env: Record<string, string> = {};

beforeAll(async () => {
  cluster = await Cluster.start();
  env['QUORATE_ENDPOINTS'] = cluster.endpoints;
});

afterAll(async () => {
  await cluster?.dispose();
});

async function ok(...args: readonly string[]): Promise<string> {
  const { code, out, err } = await quorate(args, { env });
  expect({ code, err }).toEqual({ code: 0, err: '' });
  return out;
}

async function fails(code: number, ...args: readonly string[]): Promise<string> {
  const ended = await quorate(args, { env });
  expect(ended).toMatchObject({ code, out: '' });
  return ended.err;
}

describe('keys from the command line', () => {
  test('a stored value is printed unchanged, or as JSON with its revisions', async () => {
    const { revision } = JSON.parse(await ok('put', 'greeting', 'hello', '-o', 'json'));
    expect(await ok('get', 'greeting')).toBe('hello');
    expect(JSON.parse(await ok('get', 'greeting', '--output', 'json'))).toEqual({
      key: 'greeting',
      value: 'hello',
      createRevision: revision,
      modRevision: revision,
      version: 1,
      lease: '0',
    });
    expect(await ok('get', 'greeting', '-o', 'table')).toMatch(
      /^KEY +VALUE +REVISION +VERSION\ngreeting +hello +\d+ +1\n$/,
    );
  });

  test('a key with --ttl shows its time, and expires', { tags: ['long'] }, async () => {
    await ok('put', 'brief', 'x', '--ttl', '1h');
    expect(await ok('get', 'brief', '-o', 'table')).toMatch(/REMAINING\nbrief +x +\d+ +1 +3\d{6} ms\n$/);
    expect(JSON.parse(await ok('increment', 'brief-count', '--ttl', '1ms', '-o', 'json'))).toMatchObject({
      remainingMs: 1,
    });
    expect(await fails(2, 'put', 'brief', 'x', '--ttl', '1h', '--lease', '7')).toContain(
      'both a lease and a TTL',
    );
    await ok('touch', 'brief', '1ms');
    await waitFor('the expiry', async () => (await ok('scan', 'brief', '--count')).trim() === '0');
    await fails(3, 'touch', 'brief', '1h');
  });

  test('lease limit shows and changes the limit on leases', { tags: ['long'] }, async () => {
    expect((await ok('lease', 'limit')).trim()).toBe('100000');
    expect(JSON.parse(await ok('lease', 'limit', '400000', '-o', 'json'))).toMatchObject({
      maxLeases: 400_000,
    });
    await fails(2, 'lease', 'limit', '1000001');
  });

  test('a value from standard input is stored unchanged, including a final line break', {
    tags: ['long'],
  }, async () => {
    const bytes = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    const put = await quorate(['put', 'bytes', '-'], { env, input: bytes });
    expect(put.code).toBe(0);
    expect(JSON.parse(await ok('get', 'bytes', '-o', 'json')).value).toEqual({
      b64: Buffer.from(bytes).toString('base64'),
    });
    await quorate(['put', 'line', '-'], { env, input: 'text\n' });
    expect(await ok('get', 'line')).toBe('text\n');
  });

  test('arguments that begin with a dash can follow --', async () => {
    await ok('put', '--', '--key', '-value');
    expect(await ok('get', '--', '--key')).toBe('-value');
  });

  test('a missing key causes exit code 3 and no output', async () => {
    expect(await fails(3, 'get', 'nowhere')).toBe('error[NOT_FOUND]: key "nowhere" not found\n');
  });

  test('a failed condition causes exit code 4 and no change', async () => {
    const { revision } = JSON.parse(await ok('put', 'once', '1', '--if-absent', '-o', 'json'));
    expect(await fails(4, 'put', 'once', '2', '--if-absent')).toMatch(/^error\[CONFLICT\]: .*\nhint: /);
    expect(JSON.parse(await fails(4, 'put', 'once', '2', '--if-revision', '1', '-o', 'json'))).toMatchObject({
      code: 'CONFLICT',
      outcome: 'not-applied',
      currentRevision: revision,
    });
    await ok('put', 'once', '2', '--if-revision', String(revision));
    expect(await ok('get', 'once')).toBe('2');
  });

  test('scan lists a prefix in both directions, with and without values', { tags: ['long'] }, async () => {
    for (const name of ['b', 'a', 'c']) await ok('put', `fruit/${name}`, name.toUpperCase());
    expect(await ok('scan', 'fruit/')).toBe('fruit/a\tA\nfruit/b\tB\nfruit/c\tC\n');
    expect(await ok('scan', 'fruit/', '--reverse', '--limit', '2', '--keys-only')).toBe('fruit/c\nfruit/b\n');
    expect(await ok('scan', 'fruit/', '--count')).toBe('3\n');
    const lines = (await ok('scan', 'fruit/', '-o', 'json')).trimEnd().split('\n');
    expect(lines.map((line) => JSON.parse(line).value)).toEqual(['A', 'B', 'C']);
    expect(await ok('scan', 'nothing/')).toBe('');
  });

  test('increment adds and subtracts, and rejects values that are not counters', {
    tags: ['long'],
  }, async () => {
    expect(await ok('increment', 'hits')).toBe('1\n');
    expect(await ok('increment', 'hits', '41')).toBe('42\n');
    expect(await ok('increment', 'hits', '-2')).toBe('40\n');
    expect(await ok('get', 'hits')).toBe('40');
    await ok('put', 'word', 'x');
    expect(await fails(1, 'increment', 'word')).toMatch(/^error\[NOT_A_COUNTER\]/);
  });

  test('delete accepts a key or a prefix, and prints the number of deleted keys', {
    tags: ['long'],
  }, async () => {
    for (const name of ['one', 'two', 'three']) await ok('put', `temporary/${name}`, name);
    for (const count of [1, 0]) {
      const err = expect.stringMatching(`^deleted ${count} keys? \\(revision \\d+\\)\n$`);
      expect(await quorate(['delete', 'temporary/one'], { env })).toMatchObject({
        code: 0,
        out: `${count}\n`,
        err,
      });
    }
    expect(JSON.parse(await ok('delete', '--prefix', 'temporary/', '-o', 'json')).deleted).toBe(2);
    expect(await ok('scan', 'temporary/', '--count')).toBe('0\n');
  });

  test('an empty key causes a usage error', async () => {
    expect(await fails(2, 'put', '', 'v')).toMatch(/^error\[INVALID_ARGUMENT\]: /);
  });
});

describe('status', () => {
  test('shows all nodes with only one of them as the endpoint', async () => {
    const one = `quorate://${cluster.nodes[1]?.client}`;
    const lines = (await ok('status', '--endpoints', one, '-o', 'json')).trimEnd().split('\n');
    const nodes = lines.map((line) => JSON.parse(line));
    expect(nodes.map(({ id }) => id)).toEqual(['n1', 'n2', 'n3']);
    expect(nodes.filter(({ role }) => role === 'leader')).toHaveLength(1);
    expect(await ok('status', '--check', '-o', 'table')).toMatch(/^NODE +STATE +TERM/);
  });
});

test('without a cluster, a command exits with 5 and names the endpoints that it tried', async () => {
  const { code, out, err } = await quorate([
    'get',
    'k',
    '--endpoints',
    'quorate://127.0.0.1:1',
    '--timeout',
    '1s',
  ]);
  expect(err).toMatch(/^error\[UNAVAILABLE\]: .*127\.0\.0\.1:1.*\nhint: /s);
  expect({ code, out }).toEqual({ code: 5, out: '' });
});

describe('without a quorum', () => {
  test('a read exits with 5, a local read works, and status --check exits with 7', {
    tags: ['long'],
  }, async () => {
    const [first, second, third] = cluster.nodes;
    if (first === undefined || second === undefined || third === undefined) throw new Error('three nodes');
    await ok('put', 'before', 'one');
    // The local read needs the write on the first node, which may not be part of the majority that
    // acknowledged it.
    await cluster.fullyRecovered();
    await second.kill9();
    await third.kill9();
    const endpoints = `quorate://${first.client}`;
    // If the machine stalls, the deadline passes before the command has heard the reason.
    const rejected = await waitFor('a result other than a timeout', async () => {
      const result = await quorate(['get', 'before', '--endpoints', endpoints, '--timeout', '2s']);
      return /^error\[(?:TIMEOUT|UNAVAILABLE)\]/u.test(result.err) ? undefined : result;
    });
    expect(rejected.err).toMatch(/^error\[NO_QUORUM\]/);
    expect(rejected).toMatchObject({ code: 5, out: '' });
    expect(await ok('get', 'before', '--level', 'local', '--endpoints', endpoints)).toBe('one');
    const status = await quorate(['status', '--check', '-o', 'table'], { env });
    expect(status.code).toBe(7);
    expect(status.out).toMatch(/^n2 +down .*^n2: .* ECONNREFUSED/msu);
    expect(status.err).toMatch(/^unhealthy: /);
    await cluster.startAll();
    expect(await ok('get', 'before')).toBe('one');
  });
});
