import path from 'node:path';
import { expect, test } from 'vitest';

import { connect, QuorateError } from '../../../src/client/index.ts';
import type { Cluster, LocalNode } from '../../support/cluster.ts';
import { planCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { TestAuthority, writeKeys } from '../../support/test-authority.ts';
import { quorate } from '../cli/cli-process.ts';

interface Secured {
  readonly cluster: Cluster;
  readonly authority: TestAuthority;
  /** The client's certificates. */
  readonly tls: string;
  /** The format is the one of `cluster.endpoints`. */
  readonly url: string;
  readonly argsOf: (node: LocalNode) => readonly string[];
}

function hostsOf(nodes: readonly LocalNode[]): readonly string[] {
  return nodes.flatMap(({ client, peer }) => [client, peer]).map((each) => each.replace(/:.*/u, ''));
}

/** Prepares a cluster with a certificate for every node. Does not start any node. */
async function secured(): Promise<Secured> {
  const cluster = await planCluster();
  const { nodes, backend } = cluster;
  const authority = new TestAuthority(hostsOf(nodes));
  const directoryOf = ({ id }: { readonly id: string }): string => path.join(backend.dir, 'certs', id);
  for (const node of nodes) await writeKeys(directoryOf(node), authority.keys(node.id));
  await writeKeys(directoryOf({ id: 'root' }), authority.keys('root', 'client'));
  const tls = await writeKeys(directoryOf({ id: 'client' }), authority.keys('client', 'client'));
  const url = cluster.endpoints.replace('quorate:', 'quorates:');
  return { cluster, authority, tls, url, argsOf: (node) => [...node.args, '--tls', directoryOf(node)] };
}

test('three nodes with TLS lose no write when their leader is killed, and accept it again after its restart', {
  tags: ['long'],
}, async () => {
  const { cluster, tls, url, argsOf } = await secured();
  await using _ = cluster;
  await Promise.all(cluster.nodes.map((node) => node.start(argsOf(node))));
  await using db = await connect(url, { tls });
  await db.put('a', 'x'.repeat(300_000));
  const leader = await waitFor('a leader', () => cluster.nodes.find(({ id }) => id === db.status().leader));
  await leader.kill9();
  await db.put('b', 'after', { timeoutMs: 10_000 });
  expect((await db.get('a'))?.text().length).toBe(300_000);
  await leader.start(argsOf(leader));
  await using alone = await connect(`quorates://${leader.client}`, { tls, discover: false });
  expect((await alone.get('b'))?.text()).toBe('after');
});

test('a client and a node with revoked certificates are disconnected immediately, and the others continue', {
  tags: ['long'],
}, async () => {
  const { cluster, authority, tls, url, argsOf } = await secured();
  await using _ = cluster;
  const directoryOf = (id: string): string => path.join(cluster.backend.dir, 'certs', id);
  await writeKeys(directoryOf('other'), authority.keys('other', 'client'));
  await Promise.all(cluster.nodes.map((node) => node.start(argsOf(node))));
  await using revoked = await connect(url, { tls });
  await using other = await connect(url, { tls: directoryOf('other') });
  await revoked.put('a', 'before');
  const out =
    cluster.nodes.find(({ id }) => id !== other.status().leader) ?? expect.unreachable('there are three');
  const asOther = ['--endpoints', url, '--tls', directoryOf('other')];
  expect(await quorate(['access', 'revoke', tls, directoryOf(out.id), ...asOther])).toMatchObject({
    code: 0,
  });
  await waitFor('the client is rejected', async () => {
    const failure = await revoked.put('a', 'after').catch((error: unknown) => error);
    return failure instanceof QuorateError && failure.code === 'UNAUTHENTICATED' ? true : undefined;
  });
  await waitFor('the node has no link', () =>
    out.log.filter((line) => line.includes('has been revoked')).length > 0 ? true : undefined,
  );
  expect((await other.get('a'))?.text()).not.toBe('');
  await other.put('a', 'after');
});

test('open connections are closed when their token is revoked or the CA of their certificate is replaced', {
  tags: ['long'],
}, async () => {
  const { cluster, authority, tls, url, argsOf } = await secured();
  await using _ = cluster;
  const { dir } = cluster.backend;
  const { ca } = authority.keys('ci', 'client');
  await Promise.all(cluster.nodes.map((node) => node.start(argsOf(node))));
  const flags = ['--endpoints', url, '--tls', tls];
  const accessToken = (await quorate(['access', 'token', 'add', 'ci', ...flags])).out.trim();
  await using holder = await connect(url, { tls: { ca }, accessToken });
  await using app = await connect(url, { tls });
  await holder.put('a', 'by token');
  expect(await quorate(['access', 'token', 'revoke', 'ci', ...flags])).toMatchObject({ code: 0 });
  await waitFor('the token is rejected', async () =>
    (await codeOf(holder.put('a', 'x'))) === 'UNAUTHENTICATED' ? true : undefined,
  );
  await app.put('a', 'by certificate');
  const next = new TestAuthority(hostsOf(cluster.nodes));
  for (const { id } of cluster.nodes) await writeKeys(path.join(dir, 'certs', id), next.keys(id));
  await waitFor(
    'the old certificate is rejected',
    async () => (await codeOf(app.put('a', 'x'))) ?? undefined,
  );
  await using renewed = await connect(url, { tls: next.keys('app', 'client') });
  await renewed.put('a', 'by the new CA', { timeoutMs: 10_000 });
  expect(await codeOf(app.put('a', 'x'))).not.toBeNull();
  expect((await renewed.get('a'))?.text()).toBe('by the new CA');
});

/** Returns the code of the error with which the call fails, or null. */
async function codeOf(call: Promise<unknown>): Promise<string | null> {
  const failure = await call.then(
    () => null,
    (error: unknown) => error,
  );
  return failure instanceof QuorateError ? failure.code : null;
}

test('the result of an unknown write is available only to the principal that sent it', {
  tags: ['long'],
}, async () => {
  const { cluster, authority, tls, url, argsOf } = await secured();
  await using _ = cluster;
  const others = await writeKeys(
    path.join(cluster.backend.dir, 'certs', 'other'),
    authority.keys('other', 'client'),
  );
  await Promise.all(cluster.nodes.map((node) => node.start(argsOf(node))));
  await using db = await connect(url, { tls });
  await using other = await connect(url, { tls: others });
  await db.put('a', 'before');
  const unknown = await waitFor('a write whose response comes too late', async () => {
    const failure = await db.put('a', 'after', { timeoutMs: 1 }).catch((error: unknown) => error);
    return failure instanceof QuorateError && failure.details.operation !== undefined ? failure : undefined;
  });
  await expect(other.resolve(unknown)).rejects.toMatchObject({
    code: 'SESSION_NOT_OWNED',
    message: 'the session belongs to user:client',
  });
  expect(['applied', 'not-applied']).toContain((await db.resolve(unknown)).outcome);
  await db.put('a', 'at last');
  expect((await other.get('a'))?.text()).toBe('at last');
});

test('no node accepts a node with a certificate of another CA, and the others log the reason', async () => {
  const { cluster, argsOf } = await secured();
  await using _ = cluster;
  const [one, two, three] = cluster.nodes;
  if (one === undefined || two === undefined || three === undefined) expect.unreachable('there are three');
  const hosts = [three.client, three.peer].map((each) => each.replace(/:.*/u, ''));
  await writeKeys(path.join(cluster.backend.dir, 'certs', three.id), new TestAuthority(hosts).keys(three.id));
  for (const node of cluster.nodes) node.launch(argsOf(node));
  await waitFor('it is rejected', () => {
    const rejected = one.log.some((line) => line.includes('not signed by the trusted CA'));
    return rejected && two.log.some((line) => line.includes('link up')) ? true : undefined;
  });
  expect(three.log.filter((line) => line.includes('link up'))).toEqual([]);
});
