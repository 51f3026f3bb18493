/** `quorate` and `etcdctl`, from the start of the process to its end. */
import assert from 'node:assert/strict';

import { linesOf, run } from '../../../test/support/engine/command.ts';
import { PUT, RANGE, TXN } from '../../../test/support/etcd/methods.ts';
import { newestEtcdctl } from '../../../test/support/programs/newest-etcd.ts';
import { commandLineOf } from '../checkout.ts';
import type { Clients, QuorateClients } from './clients.ts';
import { type Call, fixed, type Input, MAX_ATTEMPT_MS, sized } from './contract.ts';
import { assertValue, putItems } from './steps.ts';

export const COMMAND_LINE: readonly Call[] = [
  sized(
    'get',
    ['node', 'get'],
    async (given) => {
      await given.db.put(given.key, given.value);
      assert.equal(await quorate(given, ['get', given.key]), given.value);
    },
    async (given) => {
      await given.grpc.call(PUT, { key: Buffer.from(given.key), value: Buffer.from(given.value) });
      assert.equal(await etcdctl(given, ['get', given.key, '--print-value-only']), `${given.value}\n`);
    },
  ),
  sized(
    'put',
    ['node', 'put'],
    async (given) => {
      await quorate(given, ['put', given.key, '-'], given.value);
      await assertValue(given.db, given.key, given.value);
    },
    async (given) => {
      await etcdctl(given, ['put', given.key], given.value);
      assert.equal((await given.grpc.call(RANGE, { key: Buffer.from(given.key) })).count, 1);
    },
  ),
  sized(
    'scan',
    ['node', 'get'],
    async (given) => {
      await putItems(given.db, given.items);
      assert.equal(
        linesOf(await quorate(given, ['scan', given.key, '-o', 'json'])).length,
        given.items.length,
      );
    },
    async (given) => {
      const success = given.items.map(({ key, value }) => ({
        request_put: { key: Buffer.from(key), value: Buffer.from(value) },
      }));
      await given.grpc.call(TXN, { success });
      const printed = await etcdctl(given, ['get', given.key, '--prefix', '-w', 'json']);
      assert.equal(JSON.parse(printed).count, given.items.length);
    },
  ),
  fixed('txn', ['node', 'commit'], async (given) => {
    await quorate(given, ['txn'], JSON.stringify({ do: [{ put: given.key, value: given.value }] }));
    await assertValue(given.db, given.key, given.value);
  }),
  fixed(
    'lease grant',
    ['node', 'commit'],
    async (given) => {
      await given.db.leases.revoke(BigInt(await quorate(given, ['lease', 'grant', '10m'])));
    },
    async (given) => {
      assert.match(await etcdctl(given, ['lease', 'grant', '600']), /granted/u);
    },
  ),
  fixed('delete', ['node', 'commit'], async (given) => {
    await given.db.put(given.key, given.value);
    await quorate(given, ['delete', given.key]);
    await assertValue(given.db, given.key, undefined);
  }),
  fixed('watch one past change', ['node', 'read'], async (given) => {
    const { revision } = await given.db.put(given.key, given.value);
    assert.ok(
      (await quorate(given, ['watch', given.key, `--from=${revision}`, '--limit=1'])).includes(given.value),
    );
  }),
  fixed(
    'lock NAME -- true',
    ['node', 'commit', 'commit'],
    (given) => holding('lock', given),
    async (given) => {
      const revision = async () =>
        Number((await given.grpc.call(RANGE, { key: Buffer.from(given.key) })).header?.revision);
      await assertTwoRevisions(revision, () => etcdctl(given, ['lock', given.key, '--', 'true']));
    },
  ),
  fixed('elect NAME -- true', ['node', 'commit', 'commit'], (given) => holding('elect', given)),
  fixed('queue list', ['node', 'read'], async (given) => {
    await given.db.queue(given.key).push(given.value);
    assert.equal(JSON.parse(await quorate(given, ['queue', 'list', given.key, '-o', 'json'])).waiting, 1);
  }),
  fixed(
    'status',
    ['node', 'read'],
    async (given) => {
      assert.match(await quorate(given, ['status']), /leader/u);
    },
    async (given) => {
      assert.equal(linesOf(await etcdctl(given, ['endpoint', 'status', '--cluster'])).length, 3);
    },
  ),
];

async function holding(command: 'lock' | 'elect', given: QuorateClients & Input) {
  const revision = async () => (await given.db.getWithMetadata(given.key)).revision;
  await assertTwoRevisions(revision, () => quorate(given, [command, given.key, '--', 'true']));
}

/** Acquiring and releasing create one revision each. */
async function assertTwoRevisions(revision: () => Promise<number>, command: () => Promise<unknown>) {
  const before = await revision();
  await command();
  assert.ok((await revision()) >= before + 2, 'the command has not acquired and released');
}

function quorate({ checkout, address, timed }: QuorateClients & Input, args: readonly string[], input = '') {
  const env = { QUORATE_ENDPOINTS: address };
  return timed(() =>
    run(process.execPath, [commandLineOf(checkout), ...args], { env, input, timeoutMs: MAX_ATTEMPT_MS }),
  );
}

async function etcdctl({ address, timed }: Clients & Input, args: readonly string[], input = '') {
  const program = await newestEtcdctl();
  return await timed(() =>
    run(program, [`--endpoints=${address}`, ...args], { input, timeoutMs: MAX_ATTEMPT_MS }),
  );
}
