/**
 * Asks etcd 3.5 and Quorate the same questions about users and roles, and calls every other method with too
 * few permissions. The tests of a transport share their servers, and each continues with the users of the one
 * before.
 * @module-tag newest-etcd
 * @module-tag long
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import type { PartialMessage } from '../../src/etcd/protobuf/message.ts';
import type { Permission } from '../../src/etcd/schema/auth.ts';
import * as rpc from '../support/etcd/methods.ts';
import { etcdToCompareAccess } from '../support/programs/newest-etcd.ts';
import { Comparison } from './support/comparison.ts';
import { bytes, keys, ops, put } from './support/requests.ts';
import { type Sender, UserComparison } from './support/user-comparison.ts';

/** etcd 3.5.30 has stored this bcrypt hash for the password `from etcd`. */
const BCRYPT_HASH = '$2a$10$p6qjv07WqICcnpcADRE/3OHaiPbxu4qe6z8qFy1GwCchzIAnEYQsO';

function perm(permType: Permission['permType'], key: string, end = ''): PartialMessage<Permission> {
  return { permType, key: bytes(key), range_end: bytes(end) };
}

function codesOf(responses: readonly unknown[]): unknown[] {
  return responses.map((each) => Object(each).code ?? 0);
}

describe.each(['gRPC', 'JSON'] as const)('over %s', (via) => {
  let servers: Comparison;
  let both: UserComparison;

  beforeAll(async () => {
    servers = await Comparison.start(await etcdToCompareAccess());
    await servers.alignRevisions();
    both = new UserComparison(servers.servers, via);
  });
  afterAll(async () => await servers[Symbol.asyncDispose]());

  function same(): void {
    expect(both.differences.splice(0)).toEqual([]);
  }

  /** Adds a user with a role of the same name, and logs in. */
  async function addUser(name: string, ...perms: readonly PartialMessage<Permission>[]): Promise<void> {
    await both.ask('root', rpc.USER_ADD, { name, password: name });
    await both.ask('root', rpc.ROLE_ADD, { name });
    for (const each of perms) await both.ask('root', rpc.GRANT_PERMISSION, { name, perm: each });
    await both.ask('root', rpc.GRANT_ROLE, { user: name, role: name });
    await both.logIn(name, name);
  }

  test('users and their roles, while authentication is off', async () => {
    await both.ask(null, rpc.AUTH_STATUS, {});
    await both.ask(null, rpc.USER_LIST, {});
    await both.ask(null, rpc.ROLE_LIST, {});
    await both.ask(null, rpc.AUTH_DISABLE, {});
    for (const name of ['bob', 'bob', '', 'Ann Lee', 'ünï/*:#', '__proto__']) {
      await both.ask(null, rpc.USER_ADD, { name, password: 'first' });
      await both.ask(null, rpc.ROLE_ADD, { name });
    }
    await both.ask(null, rpc.USER_ADD, { name: 'cert', password: 'unused', options: { no_password: true } });
    await both.ask(null, rpc.USER_ADD, { name: 'empty' });
    await both.ask(null, rpc.USER_LIST, {});
    await both.ask(null, rpc.ROLE_LIST, {});
    for (const user of ['bob', 'missing', '']) {
      for (const role of ['bob', 'bob', 'root', 'Ann Lee', 'missing', '']) {
        await both.ask(null, rpc.GRANT_ROLE, { user, role });
      }
      await both.ask(null, rpc.USER_GET, { name: user });
      for (const role of ['root', 'root', 'missing', '']) {
        await both.ask(null, rpc.REVOKE_ROLE, { name: user, role });
      }
      await both.ask(null, rpc.CHANGE_PASSWORD, { name: user, password: 'second' });
      await both.ask(null, rpc.AUTH_STATUS, {});
    }
    for (const name of ['Ann Lee', 'Ann Lee', '', 'root']) {
      await both.ask(null, rpc.ROLE_GET, { role: name });
      await both.ask(null, rpc.ROLE_DELETE, { role: name });
      await both.ask(null, rpc.USER_DELETE, { name });
    }
    await both.ask(null, rpc.USER_GET, { name: 'bob' });
    await both.logIn('bob', 'second');
    await both.ask('garbage', rpc.RANGE, keys('a'));
    await both.ask(null, rpc.AUTH_STATUS, {});
    same();
  });

  test('the permissions of a role', async () => {
    const name = 'ranges';
    const role = 'ranges';
    await both.ask(null, rpc.ROLE_ADD, { name });
    const ranges = [['m'], ['a', 'c'], ['k', '\0'], ['\0', '\0'], ['\u00FF', '\u00FF\u00FF']];
    const invalid = [[''], ['', '\0'], ['', 'a'], ['c', 'a'], ['c', 'c']];
    for (const type of ['WRITE', 'READ', 'READWRITE'] as const) {
      for (const [key = '', end] of [...ranges, ...invalid]) {
        await both.ask(null, rpc.GRANT_PERMISSION, { name, perm: perm(type, key, end) });
      }
      await both.ask(null, rpc.ROLE_GET, { role });
    }
    await both.ask(null, rpc.GRANT_PERMISSION, { name, perm: perm('READ', 'a', 'b') });
    await both.ask(null, rpc.GRANT_PERMISSION, { name, perm: perm('READ', 'm', 'n') });
    await both.ask(null, rpc.ROLE_GET, { role });
    await both.ask(null, rpc.GRANT_PERMISSION, { name });
    for (const other of ['missing', '', 'root']) {
      await both.ask(null, rpc.GRANT_PERMISSION, { name: other, perm: perm('READ', 'a') });
      await both.ask(null, rpc.REVOKE_PERMISSION, { role: other, key: bytes('a') });
      await both.ask(null, rpc.REVOKE_PERMISSION, { role: other });
    }
    for (const [key = '', end = ''] of [['a'], ['b'], ...invalid, ...ranges, ...ranges]) {
      await both.ask(null, rpc.REVOKE_PERMISSION, { role, key: bytes(key), range_end: bytes(end) });
    }
    await both.ask(null, rpc.ROLE_GET, { role });
    await both.ask(null, rpc.AUTH_STATUS, {});
    same();
  });

  test('authentication needs the user root with the role root, and then protects both', async () => {
    await both.ask(null, rpc.AUTH_ENABLE, {});
    await both.ask(null, rpc.USER_ADD, { name: 'root', password: 'root' });
    await both.ask(null, rpc.AUTH_ENABLE, {});
    await both.ask(null, rpc.GRANT_ROLE, { user: 'root', role: 'root' });
    await both.ask(null, rpc.AUTH_ENABLE, {});
    await both.logIn('root', 'root');
    await both.ask('root', rpc.AUTH_ENABLE, {});
    for (let round = 0; round < 2; round += 1) {
      await both.ask('root', rpc.ROLE_GET, { role: 'root' });
      await both.ask('root', rpc.ROLE_LIST, {});
      await both.ask('root', rpc.USER_DELETE, { name: 'root' });
      await both.ask('root', rpc.ROLE_DELETE, { role: 'root' });
      await both.ask('root', rpc.REVOKE_ROLE, { name: 'root', role: 'root' });
      await both.ask('root', rpc.ROLE_ADD, { name: 'root' });
      await both.ask('root', rpc.GRANT_PERMISSION, { name: 'root', perm: perm('READ', 'a') });
    }
    await both.ask('root', rpc.AUTH_STATUS, {});
    same();
  });

  test('logins and passwords', async () => {
    await both.logIn('bob', 'first');
    await both.logIn('missing', 'first');
    await both.logIn('', '');
    await both.logIn('ünï/*:#', 'first');
    await both.ask('ünï/*:#', rpc.USER_GET, { name: 'ünï/*:#' });
    await both.logIn('bob', 'second');
    await both.ask('bob', rpc.USER_GET, { name: 'bob' });
    const hashedPassword = Buffer.from(BCRYPT_HASH).toString('base64');
    await both.ask('root', rpc.CHANGE_PASSWORD, { name: 'bob', hashedPassword });
    await both.ask('bob', rpc.USER_GET, { name: 'bob' });
    await both.ask('root', rpc.AUTH_STATUS, {});
    for (const password of ['second', BCRYPT_HASH, 'from etcd', 'from etcd']) {
      await both.logIn('bob', password);
    }
    await both.ask('bob', rpc.USER_GET, { name: 'bob' });
    await both.ask('root', rpc.AUTH_STATUS, {});
    await both.ask('root', rpc.CHANGE_PASSWORD, { name: 'bob', password: 'third', hashedPassword });
    await both.logIn('bob', 'third');
    await both.ask('root', rpc.USER_DELETE, { name: 'bob' });
    await both.ask('bob', rpc.USER_GET, { name: 'bob' });
    await both.ask('root', rpc.CHANGE_PASSWORD, { name: '__proto__', hashedPassword: '!' });
    await both.ask('root', rpc.CHANGE_PASSWORD, { name: '__proto__' });
    await both.logIn('__proto__', 'first');
    await both.logIn('__proto__', '');
    // This call ends its own token.
    await both.ask('root', rpc.CHANGE_PASSWORD, { name: 'root', password: 'new' });
    await both.logIn('root', 'new');
    same();
  });

  test('a user has the keys of all its roles together', async () => {
    await addUser('app', perm('READWRITE', 'app/', 'app0'), perm('READ', 'b', 'c'), perm('WRITE', 'w'));
    await addUser('reader', perm('READ', 'c', 'd'), perm('READ', 'x', '\0'), perm('READ', 'app/', 'app0'));
    await addUser('peer', perm('READWRITE', 'app/', 'app0'));
    await addUser('all', perm('READWRITE', '\0', '\0'));
    await addUser('none');
    await both.ask('root', rpc.GRANT_ROLE, { user: 'app', role: 'reader' });
    const ranges = [['app/a'], ['app/', 'app0'], ['app/', 'app1'], ['b', 'd'], ['b', 'e'], ['d'], ['w']];
    for (const user of ['app', 'reader', 'all', 'none']) {
      for (const [key = '', end] of [...ranges, ['y', '\0'], ['w', '\0']]) {
        await both.ask(user, rpc.PUT, put(key));
        await both.ask(user, rpc.PUT, put(key, '', { prev_kv: true }));
        await both.ask(user, rpc.RANGE, keys(key, end, { keys_only: true }));
        await both.ask(user, rpc.WATCH, { create_request: keys(key, end) });
        await both.ask(user, rpc.TXN, { compare: [keys(key, end)] });
        await both.ask(user, rpc.TXN, { failure: [ops.nested(ops.delete(key, end))] });
        await both.ask(user, rpc.DELETE, { ...keys(key, end), prev_kv: true });
        await both.ask(user, rpc.DELETE, keys(key, end));
      }
    }
    same();
  });

  test.for<Sender>([null, 'garbage', 'none', 'reader', 'app'])('every method as %s', async (sender) => {
    await both.ask('root', rpc.GRANT, { ID: 7n, TTL: 600 });
    await both.ask('root', rpc.PUT, put('secret/7', 'a secret', { lease: 7n }));
    const leader = { name: bytes('secret'), key: bytes('secret/7'), rev: 1, lease: 7n };
    const isKnown = sender !== null && sender !== 'garbage';
    const name = bytes('secret');
    const lease = 7n;
    const role = 'all';

    await both.ask(sender, rpc.RANGE, keys('secret/7'));
    await both.ask(sender, rpc.RANGE, keys('secret/7', '', { serializable: true, revision: 99_999 }));
    await both.ask(sender, rpc.RANGE, keys('\0', '\0', { count_only: true }));
    await both.ask(sender, rpc.PUT, put('secret/7'));
    await both.ask(sender, rpc.PUT, put('app/a', '', { lease: 404n }));
    await both.ask(sender, rpc.DELETE, keys('secret/7'));
    await both.ask(sender, rpc.TXN, { success: [ops.range('secret/7')] });
    await both.ask(sender, rpc.TXN, { success: [ops.put('app/a', '', { lease: 404n })] });
    await both.ask(sender, rpc.TXN, { failure: [ops.put('secret/7')] });
    if (isKnown) await both.ask(sender, rpc.TXN, {});
    await both.ask(sender, rpc.COMPACT, { revision: 1 });
    await both.ask(sender, rpc.WATCH, { create_request: keys('secret/7') });
    for (const ID of [lease, 404n]) {
      await both.ask(sender, rpc.REVOKE, { ID });
      await both.ask(sender, rpc.KEEP_ALIVE, { ID });
      await both.ask(sender, rpc.TIME_TO_LIVE, { ID });
      await both.ask(sender, rpc.TIME_TO_LIVE, { ID, keys: true });
    }
    await both.ask(sender, rpc.LEASES, {});
    if (!isKnown) await both.ask(sender, rpc.GRANT, { ID: 8n, TTL: 600 });
    await both.ask(sender, rpc.LOCK, { name, lease });
    await both.ask(sender, rpc.UNLOCK, { key: leader.key });
    await both.ask(sender, rpc.CAMPAIGN, { name, lease });
    await both.ask(sender, rpc.PROCLAIM, { leader });
    await both.ask(sender, rpc.LEADER, { name });
    await both.ask(sender, rpc.RESIGN, { leader });
    if (isKnown || via === 'gRPC') await both.ask(sender, rpc.MEMBER_LIST, {});
    await both.ask(sender, rpc.MEMBER_ADD, { peerURLs: ['http://n9:7401'] });
    await both.ask(sender, rpc.MEMBER_REMOVE, { ID: 9n });
    await both.ask(sender, rpc.MEMBER_UPDATE, { ID: 9n, peerURLs: ['http://n9:7401'] });
    await both.ask(sender, rpc.MEMBER_PROMOTE, { ID: 9n });
    // etcd 3.5.30 asks for the role root, which 3.5.32 took back. logins.test.ts tries an ordinary user.
    if (!isKnown) await both.ask(sender, rpc.STATUS, {});
    await both.ask(sender, rpc.ALARM, {});
    await both.ask(sender, rpc.ALARM, { action: 'DEACTIVATE', alarm: 'NOSPACE' });
    await both.ask(sender, rpc.DEFRAGMENT, {});
    await both.ask(sender, rpc.HASH, {});
    await both.ask(sender, rpc.HASH_KV, {});
    await both.ask(sender, rpc.SNAPSHOT, {});
    await both.ask(sender, rpc.MOVE_LEADER, { targetID: 9n });
    await both.ask(sender, rpc.HEALTH, {});

    // etcd requires the role root before 3.7.
    const [, status] = await both.askWithoutComparing(sender, rpc.AUTH_STATUS, {});
    expect(status).toMatchObject({ enabled: true });
    await both.ask(sender, rpc.AUTH_ENABLE, {});
    await both.ask(sender, rpc.AUTH_DISABLE, {});
    await both.ask(sender, rpc.AUTHENTICATE, { name: 'all', password: 'all' });
    await both.ask(sender, rpc.USER_LIST, {});
    await both.ask(sender, rpc.ROLE_LIST, {});
    for (const each of ['app', 'reader', 'missing']) {
      await both.ask(sender, rpc.USER_GET, { name: each });
      await both.ask(sender, rpc.ROLE_GET, { role: each });
    }
    for (const each of ['app', '']) {
      await both.ask(sender, rpc.USER_ADD, { name: each, options: { no_password: true } });
      await both.ask(sender, rpc.ROLE_ADD, { name: each });
    }
    await both.ask(sender, rpc.USER_DELETE, { name: 'app' });
    await both.ask(sender, rpc.CHANGE_PASSWORD, { name: 'app', password: 'mine' });
    await both.ask(sender, rpc.GRANT_ROLE, { user: 'app', role });
    await both.ask(sender, rpc.REVOKE_ROLE, { name: 'all', role });
    await both.ask(sender, rpc.ROLE_DELETE, { role });
    await both.ask(sender, rpc.GRANT_PERMISSION, { name: 'app', perm: perm('READ', 'secret/7') });
    await both.ask(sender, rpc.GRANT_PERMISSION, { name: 'app' });
    await both.ask(sender, rpc.REVOKE_PERMISSION, { role, ...keys('\0', '\0') });
    await both.ask('root', rpc.REVOKE, { ID: lease });
    same();
  });

  test('a user uses its own leases, and root uses all', async () => {
    for (const user of ['app', 'root']) {
      await both.ask('app', rpc.GRANT, { ID: 9n, TTL: 600 });
      await both.ask(user, rpc.PUT, put('app/b', '', { lease: 9n }));
      await both.ask(user, rpc.TIME_TO_LIVE, { ID: 9n, keys: true });
      await both.ask(user, rpc.KEEP_ALIVE, { ID: 9n });
      await both.ask('root', rpc.LEASES, {});
      await both.ask(user, rpc.REVOKE, { ID: 9n });
    }
    same();
  });

  test.for(['app/a', 'w', 'secret/9'])(
    'the permissions to the key %s decide who uses its lease',
    async (key) => {
      for (const user of ['app', 'peer', 'reader', 'none', 'all']) {
        await both.ask('app', rpc.GRANT, { ID: 9n, TTL: 600 });
        await both.ask(user, rpc.KEEP_ALIVE, { ID: 9n });
        await both.ask('root', rpc.PUT, put(key, '', { lease: 9n }));
        await both.ask(user, rpc.TIME_TO_LIVE, { ID: 9n });
        await both.ask(user, rpc.TIME_TO_LIVE, { ID: 9n, keys: true });
        await both.ask(user, rpc.KEEP_ALIVE, { ID: 9n });
        await both.ask(user, rpc.PUT, put('app/b', '', { lease: 9n }));
        await both.ask(user, rpc.TXN, { success: [ops.put('app/c', '', { lease: 9n })] });
        await both.ask(user, rpc.REVOKE, { ID: 9n });
        await both.ask('root', rpc.REVOKE, { ID: 9n });
      }
      same();
    },
  );

  test('the listed differences', async () => {
    // The list of leases needs the permission `observe`.
    expect(codesOf(await both.askWithoutComparing('all', rpc.LEASES, {}))).toEqual([0, 7]);
    // A user who may write nothing gets no lease.
    expect(codesOf(await both.askWithoutComparing('reader', rpc.GRANT, { ID: 10n, TTL: 600 }))).toEqual([
      0, 7,
    ]);
    // An empty password is no password.
    expect(codesOf(await both.askWithoutComparing(null, rpc.AUTHENTICATE, { name: 'empty' }))).toEqual([
      0, 3,
    ]);
    // etcd tells its revision to a client without a login.
    expect(codesOf(await both.askWithoutComparing(null, rpc.TXN, {}))).toEqual([0, 3]);
    // etcd ends the stream without an error.
    const [, observed] = await both.askWithoutComparing('none', rpc.OBSERVE, { name: bytes('secret') });
    expect(observed).toMatchObject({ message: 'etcdserver: permission denied' });
    // etcd tells a client without a login which users have no password.
    const guess = { name: 'cert', password: 'unused' };
    expect(codesOf(await both.askWithoutComparing(null, rpc.AUTHENTICATE, guess))).toEqual([2, 3]);
    // A range of one key is that key.
    await both.ask('root', rpc.GRANT_PERMISSION, { name: 'none', perm: perm('READ', 'b', 'b\0') });
    const single = { role: 'none', key: bytes('b') };
    expect(codesOf(await both.askWithoutComparing('root', rpc.REVOKE_PERMISSION, single))).toEqual([9, 0]);
    // Only the JSON gateway tells the client URLs without a login.
    const [, members] = await both.askWithoutComparing(null, rpc.MEMBER_LIST, {});
    const urls = { members: [{ clientURLs: [`http://${servers.servers[1]?.address}`] }] };
    expect(members).toEqual(via === 'JSON' ? urls : { code: 3, message: 'etcdserver: user name is empty' });
    same();
  });

  test('a change of permissions applies to old tokens, and all is open once authentication is off', async () => {
    await both.ask('root', rpc.ROLE_DELETE, { role: 'reader' });
    await both.ask('app', rpc.USER_GET, { name: 'app' });
    await both.ask('app', rpc.RANGE, keys('c'));
    await both.ask('root', rpc.GRANT_ROLE, { user: 'none', role: 'root' });
    await both.ask('none', rpc.AUTH_STATUS, {});
    await both.ask('none', rpc.AUTH_DISABLE, {});
    await both.ask('app', rpc.RANGE, keys('c'));
    await both.ask(null, rpc.ROLE_DELETE, { role: 'root' });
    await both.ask(null, rpc.USER_GET, { name: 'root' });
    await both.ask(null, rpc.USER_DELETE, { name: 'root' });
    await both.ask(null, rpc.AUTH_STATUS, {});
    same();
  });
});
