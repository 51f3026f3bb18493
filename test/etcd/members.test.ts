/**
 * Changes the members of three nodes of etcd 3.5 and of three of Quorate in the same way, through a follower,
 * and expects the same answers. `etcdctl` 3.5 asks over gRPC.
 * @module-tag newest-etcd
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { expect, test } from 'vitest';

import { NO_SPONTANEOUS_ELECTION, startCluster } from '../support/cluster.ts';
import { freeAddresses } from '../support/harness/free-ports.ts';
import { ProcessGroup } from '../support/harness/process-group.ts';
import { SupervisedProcess } from '../support/harness/supervised-process.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { etcdToCompareAccess, newestEtcdctl } from '../support/programs/newest-etcd.ts';

interface Node {
  readonly id: string;
  readonly client: string;
  readonly peer: string;
}

/** n1 to n3 run, and `startNewcomer` starts n4. */
interface Servers {
  readonly nodes: readonly Node[];
  startNewcomer(): Promise<void>;
  killN3(): Promise<unknown>;
}

interface Response {
  readonly message?: string;
  readonly leader?: string;
  readonly header?: { readonly member_id: string };
  readonly member?: { readonly ID: string };
  readonly members?: readonly {
    readonly ID: string;
    readonly name?: string;
    readonly clientURLs?: readonly string[];
  }[];
}

async function post({ client }: Node, method: string, request: object): Promise<Response> {
  const response = await fetch(`http://${client}/v3/${method}`, {
    method: 'POST',
    body: JSON.stringify(request),
  });
  return JSON.parse(await response.text());
}

async function startEtcds(group: ProcessGroup): Promise<Servers> {
  const [program, free] = await Promise.all([etcdToCompareAccess(), freeAddresses(8)]);
  const nodes = [0, 1, 2, 3].map((at) => ({
    id: `n${at + 1}`,
    client: `${free[at]}`,
    peer: `${free[at + 4]}`,
  }));
  const processes = new Map<string, SupervisedProcess>();
  const start = async ({ id, client, peer }: Node): Promise<void> => {
    const known = id === 'n4' ? nodes : nodes.slice(0, 3);
    const args = Object.entries({
      name: id,
      'data-dir': path.join(group.dir, id),
      'listen-client-urls': `http://${client}`,
      'advertise-client-urls': `http://${client}`,
      'listen-peer-urls': `http://${peer}`,
      'initial-advertise-peer-urls': `http://${peer}`,
      'initial-cluster': known.map((each) => `${each.id}=http://${each.peer}`).join(),
      'initial-cluster-state': id === 'n4' ? 'existing' : 'new',
      'election-timeout': '3000',
      'log-level': 'error',
    }).flatMap(([name, value]) => [`--${name}`, value]);
    const etcd = new SupervisedProcess(id, group);
    processes.set(id, etcd);
    etcd.spawn({ program, args });
    await etcd.untilReady(async () => (await fetch(`http://${client}/version`)).ok);
  };
  await Promise.all(nodes.slice(0, 3).map(start));
  return {
    nodes,
    killN3: async () => await processes.get('n3')?.kill9(),
    startNewcomer: async () => {
      await Promise.all(nodes.slice(3).map(start));
    },
  };
}

/** Asks questions, and records the answers with labels in place of ids and addresses. */
class Dialogue {
  readonly lines: string[] = [];
  readonly #labels = new Map<string, string>();

  constructor(nodes: readonly Node[]) {
    for (const { id, client, peer } of nodes) {
      this.#labels.set(client, `${id}-client`).set(peer, `${id}-peer`);
    }
  }

  label(id: string, label: string): void {
    this.#labels.set(id, label).set(hex(id), label);
  }

  /** Records the answer as JSON, without the header. */
  async ask(node: Node, method: string, request: object, label?: string): Promise<string> {
    const {
      header: _header,
      members = [],
      member,
      message,
    } = await untilAccepted(
      () => post(node, method, request),
      (response) => response.message ?? '',
    );
    if (member !== undefined && label !== undefined) this.label(member.ID, label);
    const ids = members.map(({ ID }) => BigInt(ID));
    expect(ids).toEqual(ids.toSorted((one, other) => (one < other ? -1 : 1)));
    this.#record(method, [
      message ?? 'ok',
      ...[member ?? [], ...members].flat().map((each) => JSON.stringify(each)),
    ]);
    return member?.ID ?? '';
  }

  /** Records what `etcdctl` prints, without its log. */
  async etcdctl({ client }: Node, line: string, label?: string): Promise<string> {
    const program = await newestEtcdctl();
    const run = (): Promise<string> =>
      new Promise((resolve) => {
        execFile(
          program,
          [`--endpoints=${client}`, '--command-timeout=30s', ...line.split(' ')],
          (_error, out, err) => resolve(out + err),
        );
      });
    const text = await untilAccepted(run, (output) => output);
    const id = BigInt(`0x${/Member +(\w+) added/u.exec(text)?.[1] ?? 0}`).toString();
    if (label !== undefined) this.label(id, label);
    const lines = text
      .replace(/cluster +[0-9a-f]{8,}/u, 'cluster')
      .replaceAll(/ +/gu, ' ')
      .split('\n');
    this.#record(
      line,
      lines.filter((each) => !each.startsWith('{')).flatMap((each) => each.split(/["]|,(?=n\d=)/u)),
    );
    return id;
  }

  #record(question: string, answer: readonly string[]): void {
    const labeled = (text: string): string =>
      text.replaceAll(/[\w.]+(?::\d+)?/gu, (word) => this.#labels.get(word) ?? word);
    this.lines.push(`${labeled(question)}: ${answer.map(labeled).toSorted().join(' | ')}`);
  }
}

/** etcd rejects changes until its nodes have been connected for 5 s. */
async function untilAccepted<T>(ask: () => Promise<T>, textOf: (answer: T) => string): Promise<T> {
  return await waitFor('a healthy cluster', async () => {
    const answer = await ask();
    return textOf(answer).includes('unhealthy cluster') ? undefined : answer;
  });
}

function hex(id: string): string {
  return BigInt(id).toString(16);
}

const statusOf = (node: Node): Promise<Response> => post(node, 'maintenance/status', {});

async function changeMembers(servers: Servers): Promise<readonly string[]> {
  const [n1, n2, n3, n4] = servers.nodes;
  if (n1 === undefined || n2 === undefined || n3 === undefined || n4 === undefined) {
    throw new Error('too few nodes');
  }
  const dialogue = new Dialogue(servers.nodes);
  const untilListed = (count: number): Promise<Response> =>
    waitFor(`${count} started members`, async () => {
      const list = await post(n2, 'cluster/member/list', { linearizable: true });
      return list.members?.filter(({ clientURLs }) => clientURLs !== undefined).length === count
        ? list
        : undefined;
    });
  const { members = [] } = await untilListed(3);
  for (const { ID, name } of members) dialogue.label(ID, `${name}-id`);
  const idOf = ({ id }: Node): string => members.find(({ name }) => name === id)?.ID ?? '';
  await waitFor('n1 to lead', async () => {
    for (const node of [n2, n3]) await post(node, 'maintenance/transfer-leadership', { targetID: idOf(n1) });
    return (await statusOf(n2)).leader === idOf(n1) ? true : undefined;
  });

  for (const url of ['', '10.0.0.4:2380', 'http://h', 'http://h:1/', 'ftp://h:1', `http://${n3.peer}`]) {
    await dialogue.ask(n2, 'cluster/member/add', { peerURLs: [url] });
  }
  for (const ID of ['0', '5']) {
    for (const method of ['remove', 'promote']) await dialogue.ask(n2, `cluster/member/${method}`, { ID });
    await dialogue.ask(n2, 'cluster/member/update', { ID, peerURLs: ['http://h:1'] });
  }
  await dialogue.etcdctl(n2, `member promote ${hex(idOf(n3))}`);

  const unstarted = hex(
    await dialogue.etcdctl(n2, 'member add n4 --peer-urls=http://10.0.0.4:2380', 'first'),
  );
  for (const line of ['list', `promote ${unstarted}`, `remove ${unstarted}`, `remove ${unstarted}`, 'list']) {
    await dialogue.etcdctl(n2, `member ${line}`);
  }

  const peerURLs = [' https://b.invalid:1', 'HTTP://a.invalid:80'];
  const moved = await dialogue.ask(n2, 'cluster/member/add', { peerURLs }, 'second');
  for (const peer of [n1.peer, 'c.invalid:1']) {
    await dialogue.ask(n2, 'cluster/member/update', { ID: moved, peerURLs: [`http://${peer}`] });
  }
  await dialogue.ask(n2, 'cluster/member/remove', { ID: moved });

  // No learner is updated, because etcd then lists it as a voter by mistake.
  const ID = await dialogue.ask(
    n2,
    'cluster/member/add',
    { peerURLs: [`http://${n4.peer}`], isLearner: true },
    'third',
  );
  await dialogue.etcdctl(n2, `member promote ${hex(ID)}`);
  // With the same URLs in the same second, etcd would compute the same id and answer with another error.
  await dialogue.etcdctl(n2, `member add n5 --learner --peer-urls=http://${n4.peer},http://d.invalid:1`);
  await servers.startNewcomer();
  await untilListed(4);
  await dialogue.etcdctl(n2, 'member list');
  await waitFor('the status of n4', async () =>
    (await statusOf(n4)).header?.member_id === ID ? true : undefined,
  );
  for (const node of [n1, n2]) await dialogue.ask(node, 'maintenance/transfer-leadership', { targetID: ID });
  await waitFor('the promotion', async () => (await post(n2, 'cluster/member/promote', { ID })).members);
  await dialogue.etcdctl(n2, `member promote ${hex(ID)}`);
  await dialogue.etcdctl(
    n2,
    `member update ${hex(idOf(n3))} --peer-urls=http://${n3.peer},http://c.invalid:1`,
  );
  await dialogue.etcdctl(n2, 'member list');
  await dialogue.etcdctl(n1, `move-leader ${hex(ID)}`);
  await servers.killN3();
  await dialogue.etcdctl(n2, 'member list');
  await dialogue.ask(n2, 'cluster/member/remove', { ID: idOf(n3) });
  await dialogue.ask(n2, 'cluster/member/remove', { ID });
  return dialogue.lines;
}

test('members are added, listed, updated, promoted and removed as in etcd', {
  timeout: 180_000,
}, async () => {
  await using cluster = await startCluster({ args: NO_SPONTANEOUS_ELECTION });
  const newcomer = await cluster.backend.addNode('n4');
  const group = await ProcessGroup.create();
  try {
    const [etcd, quorate] = await Promise.all([
      startEtcds(group).then(changeMembers),
      changeMembers({
        nodes: cluster.nodes,
        killN3: () => cluster.node('n3').kill9(),
        startNewcomer: () => newcomer.start(),
      }),
    ]);
    expect(quorate).toEqual(etcd);
  } finally {
    await group.close();
  }
});
