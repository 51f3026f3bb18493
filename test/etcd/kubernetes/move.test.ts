/**
 * An API server with data on etcd moves to Quorate and back, with the steps of docs/guide/etcd.md. The tests
 * run in order.
 *
 * @module-tag long
 * @module-tag kubernetes
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { beforeAll, expect, test } from 'vitest';

import { run } from '../../support/engine/command.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { etcdToCompareAccess } from '../../support/programs/newest-etcd.ts';
import { milliseconds, report } from '../../support/report.ts';
import type { ApiList, ApiObject } from './support/api.ts';
import { ApiLoad } from './support/api-load.ts';
import { ControlPlane, WAIT_TIMEOUT_MS } from './support/control-plane.ts';
import { flags, networkOfFile } from './support/network.ts';
import { peerUrlOf, Store } from './support/store.ts';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const EVENTS = '/api/v1/namespaces/default/events';
/**
 * What the API server creates by itself, and what the test adds. The first is in the store as JSON, the
 * others as protobuf.
 */
const COLLECTIONS = [
  '/apis/apiregistration.k8s.io/v1/apiservices',
  '/apis/rbac.authorization.k8s.io/v1/clusterroles',
  '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings',
  '/api/v1/namespaces',
  '/api/v1/services',
  '/api/v1/secrets',
  CONFIG_MAPS,
];
/** An event must outlive the move, which includes a start of the API server. */
const SETTINGS = { 'event-ttl': '45s', 'lease-reuse-duration-seconds': 1 };

const network = networkOfFile();
let plane: ControlPlane;
let etcd: Store;
let quorate: Store;

beforeAll(async () => {
  etcd = await Store.start(network(), { kind: 'etcd', nodes: 1 });
  quorate = await Store.start(network(), { kind: 'quorate', nodes: 3 });
  plane = await ControlPlane.plan(network());
  await plane.startApiServer(etcd, SETTINGS);
  await plane.api.create('/api/v1/namespaces/default/secrets', {
    metadata: { name: 'largest' },
    stringData: { value: 'x'.repeat(1_024 * 1_024) },
  });
});

test('after quorate import etcd, objects have their resourceVersion, and events expire', async () => {
  const { ca, cert, key } = etcd.keys;
  const from = flags({ from: etcd.urls.join(), 'from-ca': ca, 'from-cert': cert, 'from-key': key });
  const { program, args } = quorate.quorateCommand('import', 'etcd', ...from);
  await using load = await ApiLoad.start(plane.api);
  await load.progress(100);

  const importing = spawn(program, args, { stdio: ['pipe', 'ignore', 'pipe'] });
  const ended = once(importing, 'close');
  let said = '';
  importing.stderr.on('data', (chunk) => (said += String(chunk)));
  await waitFor('the copy', () =>
    importing.exitCode !== null || said.includes('Stop the writers') ? true : undefined,
  );
  expect(importing.exitCode, said).toBeNull();
  // The import has to follow these changes.
  await load.progress(100);
  expect((await load.finish()).failures).toEqual([]);
  const event = await createEvent('on-etcd');
  const before = await readObjects();
  await plane.stopApiServer();
  const stoppedAt = performance.now();
  importing.stdin.end('\n');
  expect(await ended, said).toEqual([0, null]);
  report(`the import ended ${milliseconds(performance.now() - stoppedAt)} after the API server`);
  await Promise.all(etcd.members.map(({ process }) => process.stop()));
  await plane.startApiServer(quorate, SETTINGS);

  expect(await plane.api.get(`${EVENTS}/on-etcd`)).toEqual(event);
  expect(await readObjects()).toEqual(before);
  await expectUpdate(before.findLast(({ metadata }) => metadata.name.startsWith('last-')));
  await expectWorkAndExpiry('on-etcd');
});

test('after quorate export etcd, no resourceVersion is lower, and events expire', async () => {
  const target = await startEtcdAtHighRevision();
  const event = await createEvent('on-quorate');
  const before = await readObjects();
  const newest = versionOf(await plane.api.get<ApiList>(CONFIG_MAPS));

  await plane.stopApiServer();
  const { ca, cert, key } = target.keys;
  await quorate.quorate(
    'export',
    'etcd',
    ...flags({ to: target.urls.join(), 'to-ca': ca, 'to-cert': cert, 'to-key': key }),
  );
  await Promise.all(quorate.members.map(({ process }) => process.kill9()));
  await plane.startApiServer(target, SETTINGS);

  expect(withoutVersion(await plane.api.get(`${EVENTS}/on-quorate`))).toEqual(withoutVersion(event));
  const after = await readObjects();
  expect(after.map(withoutVersion)).toEqual(before.map(withoutVersion));
  expect(after.filter((object) => versionOf(object) <= newest)).toEqual([]);
  await expectWorkAndExpiry('on-quorate');
});

async function startEtcdAtHighRevision(): Promise<Store> {
  const target = await Store.start(network(), { kind: 'etcd', nodes: 1, name: 'new-etcd' });
  const snapshot = network().path('empty.db');
  await target.etcdctl('snapshot', 'save', snapshot);
  const etcdutl = path.join(path.dirname(await etcdToCompareAccess()), 'etcdutl');
  for (const { host, dataDir, process } of target.members) {
    await process.stop();
    await rm(dataDir, { recursive: true });
    const settings = flags({
      'bump-revision': 1_000_000_000,
      'mark-compacted': true,
      'data-dir': dataDir,
      name: host.name,
      'initial-cluster': `${host.name}=${peerUrlOf(host)}`,
      'initial-advertise-peer-urls': peerUrlOf(host),
    });
    await run(etcdutl, ['snapshot', 'restore', snapshot, ...settings]);
  }
  target.launch();
  await target.untilHealthy();
  return target;
}

async function createEvent(name: string): Promise<ApiObject> {
  const involvedObject = { kind: 'Secret', namespace: 'default', name: 'largest' };
  return await plane.api.create(EVENTS, { metadata: { name }, involvedObject, reason: 'Moved' });
}

async function readObjects(): Promise<ApiObject[]> {
  const lists = await Promise.all(COLLECTIONS.map((collection) => plane.api.get<ApiList>(collection)));
  return lists.flatMap(({ items }) => items);
}

/** Asserts that a client can still change an object that it read before the move, and can do so only once. */
async function expectUpdate(object: ApiObject | undefined): Promise<void> {
  const update = (value: string) =>
    plane.api.replace(`${CONFIG_MAPS}/${object?.metadata.name}`, { ...object, data: { value } });
  await update('first');
  await expect(update('second')).rejects.toMatchObject({ status: 409 });
}

async function expectWorkAndExpiry(event: string): Promise<void> {
  await using load = await ApiLoad.start(plane.api);
  await load.progress(100);
  expect((await load.finish()).failures).toEqual([]);
  const isGone = async () => {
    const { items } = await plane.api.get<ApiList>(`${EVENTS}?fieldSelector=metadata.name%3D${event}`);
    return items.length === 0 ? true : undefined;
  };
  await waitFor(`the expiry of the event ${event}`, isGone, WAIT_TIMEOUT_MS);
}

function versionOf({ metadata }: ApiObject | ApiList): number {
  return Number(metadata.resourceVersion);
}

function withoutVersion(object: ApiObject): ApiObject {
  return { ...object, metadata: { ...object.metadata, resourceVersion: '' } };
}
