/**
 * Every command that changes a cluster loses the response to its change: only the first time, and every time.
 */
import path from 'node:path';
import type { Command } from 'commander';
import { expect, onTestFinished, test } from 'vitest';

import { buildProgram } from '../../../src/cli/program.ts';
import { EXIT } from '../../../src/cli/terminal/exit-codes.ts';
import { type Cluster, type Database, planCluster, startCluster } from '../../support/cluster.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { fakeIo } from '../../unit/cli/fake-io.ts';
import { type CommandResult, quorate } from './cli-process.ts';
import { GRPC_MARK, startLossyProxy } from './lossy-proxy.ts';

/** Which responses are lost: the first to each kind of change, or every one. */
type Loss = 'first' | 'every';

interface Scene {
  readonly cluster: Cluster;
  /** The addresses of the proxies, which the nodes advertise. */
  readonly endpoints: string;
  readonly connect: () => Promise<Database>;
  /** Runs a command that must succeed, and returns its output. */
  readonly run: (line: string) => Promise<string>;
  readonly runLosing: (loss: Loss, line: string) => Promise<CommandResult>;
}

interface Case {
  /** @default 1 */
  readonly nodes?: number;
  /** Commands that run first, with the same input. */
  readonly given?: readonly string[];
  /** `$` stands for the output of the last command of `given`. */
  readonly args?: string | ((scene: Scene) => Promise<string>);
  readonly input?: string;
  /** What the command prints if it finds out the outcome. */
  readonly prints?: RegExp;
  /** The error of a command that knows that its change ends with its lease. */
  readonly givesUp?: RegExp;
}

const CHANGING: Readonly<Record<string, Case>> = {
  init: { args: '--timeout 30s', prints: /^bootstrapped/u },
  recover: { nodes: 3, args: loseMajority },
  transfer: { nodes: 3 },
  drill: { nodes: 3, args: 'leader-pause --for 100ms' },
  'member add': { args: 'n2' },
  'member remove': { given: ['member add --peer 127.0.0.1:9'], args: '$' },
  'member update': { given: ['member add --peer 127.0.0.1:9'], args: '$ --peer 127.0.0.1:10' },
  'member promote': { args: addReplica },
  'placement set': { args: '--voters a=1' },
  'placement clear': { given: ['placement set --voters a=1'] },
  'access apply': { args: '- --yes', input: 'auth off\nuser app read *' },
  'access enable': { given: ['access password root'], input: 'a-password' },
  'access disable': {
    given: ['access password root', 'access enable'],
    args: '--user root:a-password',
    input: 'a-password',
  },
  'access password': { args: 'app', input: 'a-password' },
  'access token add': { args: 'app' },
  'access token revoke': { given: ['access token add app'], args: 'app' },
  'access revoke': { args: 'serial=1F --yes' },
  'snapshot save': { args: async ({ cluster }) => path.join(cluster.backend.dir, 'backup') },
  'import keys': { args: '-', input: '{"key":"a","value":"1"}\n' },
  'import etcd': { args: async () => `--from http://${await startSource()} --idle-timeout 100ms` },
  'import abort': {},
  'export etcd': {
    // The target must be empty, and have a higher revision than the source.
    given: ['put a 1', 'delete a'],
    args: async ({ endpoints }) => `--to http://${endpoints} --endpoints ${await startSource()}`,
  },
  put: { args: 'a 1 --if-absent' },
  delete: { given: ['put a 1'], args: 'a', prints: /^1\n/u },
  increment: { args: 'a', prints: /^1\n/u },
  touch: { given: ['put a 1'], args: 'a 1h' },
  revert: { given: ['put a 1', 'put a 2'], args: 'a --previous' },
  txn: { args: '-', input: '{"do":[{"put":"a","value":"1"}]}' },
  compact: { given: ['put a 1', 'put a 2'], args: '$' },
  resolve: { args: putWithoutResponse },
  bench: { args: 'put --duration 100ms --keys 1' },
  'lease grant': { args: '1h' },
  'lease renew': { given: ['lease grant 1h'], args: '$' },
  'lease revoke': { given: ['lease grant 1h'], args: '$' },
  'lease limit': { args: '50000' },
  'fence set': { args: 'a/ job' },
  'fence remove': { given: ['fence set a/ job'], args: 'a/' },
  'session close': { args: openSession },
  lock: { args: 'job --timeout 10s -- true', givesUp: /failed to acquire/u },
  elect: { args: 'job --timeout 10s -- true', givesUp: /failed to acquire/u },
  unlock: { args: async ({ connect }) => `job ${(await (await connect()).lock('job')).token}` },
  'queue push': { args: 'mails a' },
  'queue pause': { args: 'mails' },
  'queue resume': { given: ['queue pause mails'], args: 'mails' },
  'queue run': { args: addSchedule },
  'queue retry': { args: addDeadJob },
  'queue remove': { args: addDeadJob },
  'queue purge': {
    args: async ({ connect }) => {
      await (await connect()).queue('mails').push('a');
      return 'mails';
    },
  },
  'queue unschedule': { args: addSchedule },
};

/** The commands that only read, or that work on this machine's files and processes. */
const NOT_CHANGING =
  `access can, access check, access export, access token list, certs, complete-words, completion, config print,
  context list, context remove, context set, context use, demo, doctor, export keys, fence list, get, history, inspect identity, inspect log,
  inspect snapshot, inspect state, lease list, lease show, locks, member list, placement show, queue dead, queue jobs,
  queue list, queue schedules, report, scan, session list, snapshot restore, snapshot verify, start, status, watch`.split(
    /,\s+/u,
  );

/** It repeats `lease renew` until it is interrupted, and so has no outcome. */
const ENDLESS = 'lease keep-alive';

function commandsOf({ commands }: Command): readonly string[] {
  return commands.flatMap((each) =>
    each.commands.length === 0 ? each.name() : commandsOf(each).map((inner) => `${each.name()} ${inner}`),
  );
}

test('every command has a case here, or is listed as one that changes no cluster', () => {
  const listed = [...Object.keys(CHANGING), ...NOT_CHANGING, ENDLESS];
  expect(listed.toSorted()).toEqual(commandsOf(buildProgram(fakeIo(), () => {})).toSorted());
});

for (const [command, each] of Object.entries(CHANGING)) {
  test(`${command} finds out the outcome after a lost response, or says that it is unknown`, {
    tags: ['long'],
    timeout: 180_000,
  }, async () => {
    const results = await Promise.all([runCase('first', command, each), runCase('every', command, each)]);
    for (const { code, out, err, lost } of results) {
      expect(lost, `no response was lost: ${err}`).not.toEqual([]);
      expect(err).not.toMatch(/^\s+at |INTERNAL/mu);
      if (code === EXIT.ok) {
        expect(out).toMatch(each.prints ?? '');
      } else if (each.givesUp !== undefined) {
        expect(err).toMatch(each.givesUp);
      } else {
        expect({ code, err }).toEqual({
          code: EXIT.unknown,
          err: expect.stringContaining('the outcome of the operation is unknown'),
        });
      }
    }
  });
}

/** Runs the command on a new cluster. */
async function runCase(loss: Loss, command: string, { nodes = 1, given = [], args = '', input = '' }: Case) {
  await using cluster = await planCluster({ nodes, args: ['--drills', '--zone', 'a'] });
  const proxies = await freeAddresses(nodes);
  const lost: string[] = [];
  let losing: Loss | null = null;
  const loses = (kind: string): boolean => {
    const isLost = losing === 'every' || (losing === 'first' && !lost.includes(kind));
    if (isLost) lost.push(kind);
    return isLost;
  };
  for (const [at, node] of cluster.nodes.entries()) {
    const stopProxy = await startLossyProxy(String(proxies[at]), node.client, loses);
    onTestFinished(stopProxy);
    node.launch([...node.args, '--advertise', String(proxies[at])]);
  }
  if (command !== 'init') await Promise.all(cluster.nodes.map((node) => node.ready()));
  const endpoints = proxies.join();
  const env = { QUORATE_ENDPOINTS: endpoints, QUORATE_TIMEOUT: '30s' };
  const run = async (line: string): Promise<string> => {
    const { code, out, err } = await quorate(line.split(' '), { env, input });
    expect(code, `${line}: ${err}`).toBe(EXIT.ok);
    return out.trim();
  };
  const runLosing = async (which: Loss, line: string): Promise<CommandResult> => {
    // A command that repeats its request in vain ends only at its timeout.
    const timeout = which === 'every' ? { QUORATE_TIMEOUT: '3s' } : {};
    losing = which;
    const ended = await quorate(line.split(' '), { env: { ...env, ...timeout }, input });
    losing = null;
    return ended;
  };
  let last = '';
  for (const line of given) last = await run(line);
  const scene = { cluster, endpoints, run, runLosing, connect: () => cluster.connect() };
  const rest = typeof args === 'string' ? args.replace('$', last) : await args(scene);
  lost.length = 0;
  return { ...(await runLosing(loss, `${command} ${rest}`.trim())), lost };
}

async function loseMajority({ cluster }: Scene): Promise<string> {
  await cluster.fullyRecovered();
  await Promise.all(cluster.nodes.slice(1).map((node) => node.kill9()));
  return '--accept-loss --timeout 30s';
}

async function addReplica({ cluster, run }: Scene): Promise<string> {
  const node = await cluster.backend.addNode('n2');
  await Promise.all([node.start(), run('member add n2 --replica')]);
  return node.id;
}

/** Returns the address of another cluster with one key, which speaks etcd's API. */
async function startSource(): Promise<string> {
  const source = await startCluster({ nodes: 1 });
  onTestFinished(() => source.dispose());
  await (await source.connect()).put('a', GRPC_MARK);
  return source.node('n1').client;
}

async function openSession({ connect, run }: Scene): Promise<string> {
  await (await connect()).put('a', '1');
  return (await run('session list')).replace(/\s.*/su, '');
}

/** Returns the id of a write whose outcome is unknown to its command. */
async function putWithoutResponse({ runLosing }: Scene): Promise<string> {
  const { err } = await runLosing('every', 'put a 1');
  return /quorate resolve (\S+)/u.exec(err)?.[1] ?? expect.unreachable(err);
}

async function addSchedule({ connect }: Scene): Promise<string> {
  await (await connect()).queue('mails').schedule('yearly', { cron: '@yearly' }, 'a');
  return 'mails yearly';
}

async function addDeadJob({ connect }: Scene): Promise<string> {
  const queue = (await connect()).queue('mail', { maxAttempts: 1 });
  await queue.push('a job');
  const job = await queue.take();
  await job.fail(new Error('it fails'));
  return `mail ${job.id}`;
}
