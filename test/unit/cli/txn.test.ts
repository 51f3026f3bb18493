import { expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { MAX_TXN_DEPTH } from '../../../src/wire/operations/txn-decode-budget.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

async function quorate(store: StoreNode, line: string, input: string | Buffer = '') {
  const io = fakeIo({ input, env: { QUORATE_ENDPOINTS: store.node.url } });
  const code = await runCli(line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

test('txn reads JSON from standard input and prints a result for each step', async () => {
  await using store = await StoreNode.start();
  const txn = {
    when: [{ key: 'owner', version: 0 }],
    do: [
      { put: 'owner', value: { b64: '/w==' } },
      { increment: 'taken', by: '9007199254740993' },
    ],
    otherwise: [{ get: 'owner' }, { count: { prefix: '' } }],
  };
  const first = await quorate(store, 'txn -o json', JSON.stringify(txn));
  expect(first).toMatchObject({ code: 0, err: '' });
  expect(JSON.parse(first.out)).toEqual({
    succeeded: true,
    revision: 2,
    results: [{ revision: 2 }, { value: '9007199254740993', revision: 2 }],
  });
  const second = await quorate(store, 'txn -o json', JSON.stringify(txn));
  expect(JSON.parse(second.out)).toMatchObject({
    succeeded: false,
    results: [{ key: 'owner', value: { b64: '/w==' }, modRevision: 2 }, 2],
  });
  expect(second.code).toBe(0);
  const table = await quorate(store, 'txn -o table', JSON.stringify(txn));
  expect(table.out).toMatch(
    /^OPERATION +RESULT\notherwise\[0\] +\{"key":"owner".*\notherwise\[1\] +2 *\notherwise +revision 2/,
  );
});

test.for([undefined, '', { b64: '' }])('txn rejects a range delete whose end is %j', async (end) => {
  await using store = await StoreNode.start();
  store.put('orders/1', '1');
  const { revision } = store;
  const { err } = await quorate(store, 'txn', JSON.stringify({ do: [{ delete: { start: 'logs/', end } }] }));
  expect(err).toContain('a range delete requires "end"');
  expect(store.revision).toBe(revision);
});

test.each([
  ['{"do": [{"increment": "n", "by": null}]}', 'line 1, column 34: the field "by" is null'],
  ['{"when": null, "do": [{"delete": "n"}]}', 'the field "when" is null'],
  ['{"when": [{"key": "n", "operator": null, "version": 0}], "do": []}', 'the field "operator" is null'],
  ['{"do": [{"delete": {"start": "a", "end": null}}]}', 'the field "end" is null'],
  ['{"do": [null]}', 'column 9: a value is null'],
  ['{"do": [{"put": "a", "value": "1",\n "put": "b"}]}', 'line 2, column 2: the field "put" appears twice'],
  ['{"do": [{"increment": "n", "by": 9007199254740993}]}', 'write a 64-bit integer as a string'],
  ['{"do": [{"increment": "n", "by": 1.00000000000000001}]}', 'too many digits to be exact'],
  ['{"do": [{"increment": "n", "by": 1.5}]}', 'the field "by" must be an integer'],
  ['{"do": [{"delete": "n", "fence": {"lock": "a", "election": "b", "token": 1}}]}', 'unknown field "lock"'],
  ['{"do": [{"put": "a", "value": "hunter2\\ud800"}]}', 'column 31: the string'],
  ['{"do": [{"put": "a", "value": hunter2}]}', 'column 31: expected a value'],
  ['{"do": [{"put": "a", "value": {"b64": "hunter2"}}]}', 'valid base64'],
  ['{"do": [{"put": "a", "value": "hunter2"},]}', 'column 41: trailing comma'],
  ['{"do": []} {"do": []}', 'column 12: expected the end of the input'],
  ['{"do": [{"delete": {"start": "~", "end": "~m"}}]}', 'internal keys under ~lock/, ~election/\n'],
])('txn rejects %s', async (input, problem) => {
  await using store = await StoreNode.start();
  const { code, err } = await quorate(store, 'txn', input);
  expect(err).toContain(problem);
  expect(err).not.toContain('hunter2');
  expect({ code, revision: store.revision }).toEqual({ code: 2, revision: 1 });
});

function nested(depth: number): string {
  return `${'{"do":[{"txn":'.repeat(depth - 1)}{"do":[]}${'}]}'.repeat(depth - 1)}`;
}

test('txn reads the deepest transaction that a node accepts, and rejects one nested 100,000 deep', async () => {
  await using store = await StoreNode.start();
  expect(await quorate(store, 'txn', nested(MAX_TXN_DEPTH))).toMatchObject({ code: 0, err: '' });
  expect((await quorate(store, 'txn', nested(100_000))).err).toMatch(
    /^error\[INVALID_ARGUMENT\]: invalid transaction: line 1, column \d+: nesting exceeds 512 levels\n$/u,
  );
});

test('a range delete removes the keys of locks and queues only if it names them', async () => {
  await using store = await StoreNode.start();
  for (const key of ['a', '~lock/x#1', '~mine', '~queue/q#1', 'é']) store.put(key, 'x');
  const keys = async (): Promise<string> => (await quorate(store, 'scan --keys-only')).out;
  for (const prefix of ['~', '~q']) {
    expect((await quorate(store, `delete --prefix ${prefix}`)).err).toContain(
      'would also delete the internal keys',
    );
  }
  await quorate(store, 'txn', '{"do": [{"delete": {"start": "\\u0000", "end": "ÿ"}}]}');
  await quorate(store, 'txn', '{"do": [{"delete": {"all": true}}]}');
  expect(await keys()).toBe('~lock/x#1\n~queue/q#1\n');
  await quorate(store, 'delete --prefix ~lock/');
  expect(await keys()).toBe('~queue/q#1\n');
});

test('compact without a revision removes the whole history, including the last replaced values', async () => {
  await using store = await StoreNode.start();
  await quorate(store, 'txn', '{"do":[{"put":"a","value":"x"}]}');
  await quorate(store, 'txn', '{"do":[{"delete":"a"}]}');
  for (const time of ['first', 'second']) {
    expect(await quorate(store, 'compact --all'), time).toEqual({ code: 0, out: '4\n', err: '' });
  }
});

test('txn exits with 4 if a comparison fails and there is no otherwise branch, and with 2 for invalid input', async () => {
  await using store = await StoreNode.start();
  const conflict = await quorate(
    store,
    'txn',
    '{"when":[{"key":"a","version":1}],"do":[{"put":"a","value":"x"}]}',
  );
  expect(conflict.code).toBe(4);
  expect(JSON.parse(conflict.out)).toEqual({ succeeded: false, revision: 1, results: [] });
  expect(conflict.err).toMatch(/^error\[CONFLICT\]: a condition in "when" failed/);
  for (const [input, code] of [
    ['{"do":[{"put":"a","value":"x"},{"put":"a","value":"y"}]}', 'DUPLICATE_KEY'],
    ['{"do":[{"put":"a","value":5}]}', 'INVALID_ARGUMENT'],
    ['{"do":[{"increment":"a","by":"much"}]}', 'INVALID_ARGUMENT'],
    ['[]', 'INVALID_ARGUMENT'],
    ['nothing', 'INVALID_ARGUMENT'],
  ] as const) {
    const rejected = await quorate(store, 'txn', input);
    expect(rejected).toMatchObject({ code: 2, out: '' });
    expect(rejected.err).toContain(`error[${code}]`);
  }
  expect((await quorate(store, 'txn', '[{"put":"a","value":"x"}]')).err).toContain(
    'a transaction must be an object, not an array',
  );
  expect((await quorate(store, 'txn /nowhere.json')).err).toContain('the transaction cannot be read');
  expect(store.revision).toBe(1);
});

test('txn rejects input that is not UTF-8 or contains invalid base64', async () => {
  await using store = await StoreNode.start();
  const latin1 = Buffer.from('{"do":[{"put":"d/\xe9","value":"x"}]}', 'latin1');
  const notText = await quorate(store, 'txn', latin1);
  expect(notText.err).toContain('the transaction is not UTF-8\nhint: encode binary data as {"b64"');
  const codes = [notText.code];
  for (const b64 of ['/w', '/x==', '/w==/w==', '_w==', 5]) {
    const rejected = await quorate(store, 'txn', JSON.stringify({ do: [{ put: 'a', value: { b64 } }] }));
    expect(rejected.err).toContain('line 1, column 27: bytes must be {"b64": "…"} with valid base64');
    codes.push(rejected.code);
  }
  expect(new Set(codes)).toEqual(new Set([2]));
  expect(store.revision).toBe(1);
});

test('txn escapes control and text-direction characters in its output, which still parses to the same value', async () => {
  await using store = await StoreNode.start();
  const value = 'a\u001b\u007f\u009b31m\u202eb\u{e0041}é\u2028';
  const txn = JSON.stringify({ do: [{ put: 'a', value }, { get: 'a' }] });
  for (const format of ['table', 'raw']) {
    const { out } = await quorate(store, `txn -o ${format}`, txn);
    expect(out).toContain('"a\\u001b\\u007f\\u009b31m\\u202eb\\udb40\\udc41é\\u2028"');
    if (format === 'raw') expect(JSON.parse(out)).toMatchObject({ results: [{}, { value }] });
  }
});

test('get, scan and --count can read an earlier revision until it is compacted', async () => {
  await using store = await StoreNode.start();
  store.put('a', 'one');
  store.put('a', 'two');
  store.put('b', 'x');
  expect(await quorate(store, 'get a --revision 2 -o raw')).toEqual({ code: 0, out: 'one', err: '' });
  expect((await quorate(store, 'scan --revision 3 -o raw')).out).toBe('a\ttwo\n');
  expect((await quorate(store, 'scan --revision 3 --count')).out).toBe('1\n');
  expect((await quorate(store, 'compact 3 -o json')).out).toBe('{"compactRevision":3,"revision":4}\n');
  const gone = await quorate(store, 'get a --revision 2');
  expect(gone.err).toMatch(/^error\[COMPACTED\]: the oldest available revision is 3\nhint: /);
  expect(gone.code).toBe(1);
  expect((await quorate(store, 'get a --revision 9')).err).toContain('error[FUTURE_REVISION]');
  expect((await quorate(store, 'compact 0')).code).toBe(2);
});

test('txn --help explains the format', async () => {
  await using store = await StoreNode.start();
  const { out } = await quorate(store, 'txn --help');
  expect(out).toContain('"otherwise": [{"get": "jobs/7/owner"}]');
});
