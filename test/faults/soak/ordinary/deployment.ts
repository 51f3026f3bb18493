/** The users of the long run, and the processes that log in as them. None of these is ever started again. */
import { randomUUID } from 'node:crypto';
import { cp, mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { run } from '../../../support/engine/command.ts';
import type { Cluster } from '../../../support/harness/cluster.ts';
import { MAIN } from '../../../support/harness/local-node.ts';
import type { ProcessGroup } from '../../../support/harness/process-group.ts';
import { type Command, SupervisedProcess } from '../../../support/harness/supervised-process.ts';
import type { ProgramSettings } from './programs/program.ts';
import type { Results } from './results.ts';

export interface Deployment {
  readonly cluster: Cluster;
  readonly programs: readonly SupervisedProcess[];
  readonly archive: SupervisedProcess;
  readonly archiveDirectory: string;
  /** Of the users `web` and `etcd`. */
  readonly password: string;
}

/** A timeout for steps that take seconds on an idle machine. */
export const WAIT_TIMEOUT_MS = 300_000;

const RULES = `
user web     read ready  use web/*
user worker  read ready  use jobs/*
user client  read ready  use meter/*  use config/*  use histories/*  observe
user etcd    readwrite etcd/*
user backup  snapshot
`;
const BACKUPS = 12;

export async function deploy(cluster: Cluster, group: ProcessGroup, results: Results): Promise<Deployment> {
  const { durationMs, goProgram } = results.options;
  const password = randomUUID();
  const logins = await createUsers(cluster, password);
  const shared = {
    nodes: cluster.nodes.map(({ id, client }) => ({ id, client })),
    durationMs,
  };
  const start = (
    name: string,
    { program, args }: Command,
    login: ProgramSettings['login'],
    ...activities: string[]
  ) => {
    const settings: ProgramSettings = { ...shared, name, login };
    const started = new SupervisedProcess(name, group);
    results.expect(activities);
    started.spawn({ program, args: [...args, JSON.stringify(settings)] }, (line) =>
      results.receive(name, JSON.parse(line)),
    );
    return started;
  };
  const programs = [
    start('web', script('web.ts'), logins.web, 'visits with a session', 'requests within the rate limit'),
    ...['worker-1', 'worker-2'].map((name) =>
      start(name, script('worker.ts'), logins.worker, `jobs of ${name}`, 'rounds of the leader'),
    ),
    start('meter', script('meter.ts'), logins.client, 'increments'),
    start('cache', script('cache.ts'), logins.client, 'changes in the cache', 'events of the watch'),
    start('histories', script('histories.ts'), logins.client, 'linearizable operations'),
    start('etcd3', script('etcd3.ts'), logins.etcd, 'writes of etcd3'),
    start(
      'etcd-go',
      { program: goProgram, args: [] },
      logins.etcd,
      'locked writes of the Go client',
      'events of the Go client',
    ),
  ];

  const archiveDirectory = path.join(group.dir, 'archive');
  await mkdir(archiveDirectory);
  const archive = new SupervisedProcess('archive', group);
  const every = `${Math.max(60, Math.round(durationMs / BACKUPS / 1_000))}s`;
  archive.spawn({
    program: process.execPath,
    args: [MAIN, 'snapshot', 'save', archiveDirectory, '--every', every, '--keep', '3', '--log'],
    env: {
      QUORATE_ENDPOINTS: cluster.endpoints,
      QUORATE_TLS: logins.backup.tls,
      QUORATE_ACCESS_TOKEN: logins.backup.accessToken,
    },
  });
  return { cluster, programs, archive, archiveDirectory, password };
}

export function keysOf(cluster: Cluster, user: string): string {
  return path.join(cluster.backend.dir, 'certs', user);
}

export async function quorate(args: readonly string[], input = ''): Promise<string> {
  return (await run(process.execPath, [MAIN, ...args], { input, timeoutMs: WAIT_TIMEOUT_MS })).trim();
}

async function createUsers(cluster: Cluster, password: string) {
  const asRoot = ['--endpoints', cluster.endpoints, '--tls', keysOf(cluster, 'root'), '--timeout', '60s'];
  const rules = path.join(cluster.backend.dir, 'access-rules');
  await writeFile(rules, RULES);
  await quorate(['access', 'apply', rules, ...asRoot]);
  const tls = keysOf(cluster, 'only-ca');
  await cp(path.join(keysOf(cluster, 'root'), 'ca.crt'), path.join(tls, 'ca.crt'));
  const withPassword = async (user: string) => {
    await quorate(['access', 'password', user, ...asRoot], `${password}\n`);
    return { tls, user, password };
  };
  const withToken = async (user: string) => ({
    tls,
    accessToken: await quorate(['access', 'token', 'add', user, ...asRoot]),
  });
  return {
    client: { tls: keysOf(cluster, 'client') },
    web: await withPassword('web'),
    etcd: await withPassword('etcd'),
    worker: await withToken('worker'),
    backup: await withToken('backup'),
  };
}

/** V8 may enlarge its young generation by over 100 MiB at any time, which would look like a leak. */
function script(file: string): Command {
  return {
    program: process.execPath,
    args: ['--expose-gc', '--max-semi-space-size=16', path.join(import.meta.dirname, 'programs', file)],
  };
}
