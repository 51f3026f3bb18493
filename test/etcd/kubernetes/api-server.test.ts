/**
 * What an API server and its installer expect of a store with default settings.
 *
 * @module-tag long
 * @module-tag kubernetes
 */
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { beforeAll, expect, test } from 'vitest';

import { milliseconds, report } from '../../support/report.ts';
import type { ApiList, ApiObject } from './support/api.ts';
import { ControlPlane, programOf } from './support/control-plane.ts';
import { networkOfFile } from './support/network.ts';
import { Store } from './support/store.ts';

const SECRETS = '/api/v1/namespaces/default/secrets';
const KIB = 1_024;

interface Secret extends ApiObject {
  readonly data: { readonly value: string };
}

type Page = ApiList & {
  readonly metadata: { readonly continue?: string; readonly remainingItemCount?: number };
};

const network = networkOfFile();
let store: Store;
let plane: ControlPlane;

beforeAll(async () => {
  store = await Store.start(network(), { kind: 'quorate', nodes: 1 });
  plane = await ControlPlane.plan(network());
  await plane.startApiServer(store);
});

test('the preflight checks of kubeadm accept Quorate as an external etcd', async () => {
  const { ca, cert, key } = store.keys;
  const config = {
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    kind: 'ClusterConfiguration',
    kubernetesVersion: (await plane.api.get<{ gitVersion: string }>('/version')).gitVersion,
    etcd: { external: { endpoints: store.urls, caFile: ca, certFile: cert, keyFile: key } },
  };
  const file = network().path('kubeadm.json');
  await writeFile(file, JSON.stringify(config));
  const host = await network().addHost('kubeadm');

  // The machine fails other checks, which kubeadm lists together with those of the store.
  const args = ['init', 'phase', 'preflight', '--dry-run', '--v=1', '--config', file];
  const env = { KUBEADM_INIT_DRYRUN_DIR: network().path() };
  const said = await host.run('sh', ['-c', '"$@" 2>&1; true', 'sh', programOf('kubeadm'), ...args], { env });

  expect(said).toContain('validating the external etcd version');
  expect(said).not.toMatch(/(?:ERROR|WARNING) ExternalEtcd/u);
});

test('a Secret of 1 MiB, the largest that Kubernetes allows, can be created, changed and deleted', async () => {
  const created = await plane.api.create(SECRETS, secret('largest', 1_024 * KIB));
  const { data } = secret('largest', 1_024 * KIB);

  await plane.api.replace(`${SECRETS}/largest`, { ...created, data });

  expect((await plane.api.get<Secret>(`${SECRETS}/largest`)).data.value === data.value).toBe(true);
  await plane.api.delete(`${SECRETS}/largest`);
});

test('the API server starts again with 150 Secrets of 900 KiB, which it reads in one page', async () => {
  const { data } = secret('large', 900 * KIB);
  for (let number = 0; number < 150; number += 1) {
    await plane.api.create(SECRETS, { metadata: { name: `large-${number}` }, data });
  }

  await plane.stopApiServer();
  const begunAt = performance.now();
  await plane.startApiServer(store);
  report(`ready after ${milliseconds(performance.now() - begunAt)}`);

  // Version 0 is answered from the cache.
  const cached = await plane.api.get<Secret>(`${SECRETS}/large-149?resourceVersion=0`);
  expect(cached.data.value === data.value).toBe(true);
  const rows = await plane.kubectl(['get', 'secrets', '--no-headers']);
  expect(rows.match(/^large-/gmu)).toHaveLength(150);
});

test('the pages of a list from the store show one version, while objects are deleted', async () => {
  // Without its cache, the API server reads every page from the store; from 1.37 on, with `RangeStream`.
  await plane.stopApiServer();
  await plane.startApiServer(store, { 'watch-cache': false });
  const maps = '/api/v1/namespaces/default/configmaps';
  for (const name of 'abcde') await plane.api.create(maps, { metadata: { name } });

  const first = await plane.api.get<Page>(`${maps}?limit=2`);
  await plane.api.delete(`${maps}/d`);
  const second = await plane.api.get<Page>(`${maps}?limit=2&continue=${first.metadata.continue}`);
  const third = await plane.api.get<Page>(`${maps}?limit=2&continue=${second.metadata.continue}`);

  const pages = [first, second, third];
  expect(pages.map(({ items }) => items.map(({ metadata }) => metadata.name).join(''))).toEqual([
    'ab',
    'cd',
    'e',
  ]);
  expect(pages.map(({ metadata }) => metadata.remainingItemCount)).toEqual([3, 1, undefined]);
  expect(new Set(pages.map(({ metadata }) => metadata.resourceVersion)).size).toBe(1);
});

function secret(name: string, bytes: number) {
  return { metadata: { name }, data: { value: randomBytes(bytes).toString('base64') } };
}
