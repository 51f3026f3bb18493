import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';

import { changeMembers } from '../../../src/cli/commands/member/actions.ts';
import { Output } from '../../../src/cli/terminal/output.ts';
import { knownStatus } from '../../support/known-status.ts';
import { fakeIo } from './fake-io.ts';

interface Member {
  readonly id: string;
  readonly role: 'voter' | 'learner' | 'replica';
  readonly zone?: string;
  readonly client: string;
  readonly linked?: boolean;
}

/** A node that reports itself as the leader. The test determines its responses to membership changes. */
class Leader {
  readonly #server = createServer((request, response) => {
    if (request.method !== 'POST') return void response.end(JSON.stringify(this.#status()));
    this.asked += 1;
    const rejection = this.hears(this.asked);
    response.statusCode = rejection === null ? 200 : 409;
    response.end(
      JSON.stringify(
        rejection === null ? { ...this.#status(), hasChanged: true } : { code: rejection, message: 'no' },
      ),
    );
  });
  readonly id: string;
  client = '';
  members: readonly Member[] = [];
  placement: object | null = null;
  asked = 0;
  /** Returns the code of a rejection, or null. */
  hears: (time: number) => string | null = () => null;

  private constructor(id: string) {
    this.id = id;
  }

  static async open(id: string): Promise<Leader> {
    const leader = new Leader(id);
    await new Promise<void>((resolve) => {
      leader.#server.listen(0, '127.0.0.1', resolve);
    });
    onTestFinished(() => leader.end());
    const address = leader.#server.address();
    if (address === null || typeof address === 'string') expect.unreachable('it listens on a port');
    leader.client = `127.0.0.1:${address.port}`;
    leader.members = [leader.member];
    return leader;
  }

  get member(): Member {
    return { id: this.id, role: 'voter', client: this.client };
  }

  end(): void {
    this.#server.close();
  }

  #status(): object {
    const { id, members, placement } = this;
    return knownStatus(id, { leader: id, role: 'leader', members, placement });
  }
}

async function change(
  type: 'add' | 'remove',
  id: string,
  { client }: Leader,
  timeoutMs = 5_000,
  notes: string[] = [],
): Promise<string> {
  const io = fakeIo();
  const out = new Output(io.stdout, { format: 'raw', color: false, lines: true });
  const printNotice = (line: string): void => void notes.push(line);
  await changeMembers(
    { out, connection: { endpoints: `quorate://${client}` }, timeoutMs },
    { type, id },
    printNotice,
  );
  return io.captured.out();
}

test('member add repeats a change that the leader accepted but lost, also after a CONFLICT with another change', async () => {
  const n1 = await Leader.open('n1');
  n1.hears = (time) => {
    if (time === 3) n1.members = [n1.member, { id: 'n2', role: 'voter', client: '' }];
    return time === 2 ? 'CONFLICT' : null;
  };
  expect(await change('add', 'n2', n1)).toBe('n1,n2\n');
  expect(n1.asked).toBe(3);
});

test('member add retries while the new node has not asked to join yet or the leader has no quorum', async () => {
  const n1 = await Leader.open('n1');
  n1.hears = (time) => {
    if (time === 1) return 'UNAVAILABLE';
    if (time === 2) return 'NO_QUORUM';
    n1.members = [n1.member, { id: 'n2', role: 'voter', client: '' }];
    return null;
  };
  const notes: string[] = [];
  expect(await change('add', 'n2', n1, 5_000, notes)).toBe('n1,n2\n');
  expect(notes[0]).toBe('waiting: no');
});

test('removing a voter prints how many failures the cluster now survives', async () => {
  const n1 = await Leader.open('n1');
  const others = ['n2', 'n3'].map((id) => ({ id, role: 'voter' as const, client: '' }));
  n1.members = [n1.member, ...others];
  n1.hears = () => {
    n1.members = n1.members.slice(0, 2);
    return null;
  };
  const notes: string[] = [];
  expect(await change('remove', 'n3', n1, 5_000, notes)).toBe('n1,n2\n');
  expect(notes).toEqual([
    'warning: with 2 voters the cluster cannot tolerate any failure; add a voter with quorate member add ID',
  ]);
});

test.for([
  [true, 0],
  [false, 1],
] as const)('removing a voter whose spare has linked=%s prints %s warnings', async ([linked, warnings]) => {
  const n1 = await Leader.open('n1');
  const others = ['n2', 'n3'].map((id) => ({ id, role: 'voter' as const, client: '' }));
  const spare = { id: 'n4', role: 'replica', client: '', linked } as const;
  n1.placement = { voters: [{ zone: 'a', count: 3 }], leaderZones: [], replaceAfterMs: 30_000 };
  n1.members = [n1.member, ...others, spare].map((member) => ({ ...member, zone: 'a' }));
  n1.hears = () => {
    n1.members = n1.members.filter(({ id }) => id !== 'n3');
    return null;
  };
  const notes: string[] = [];
  await change('remove', 'n3', n1, 5_000, notes);
  expect(notes).toHaveLength(warnings);
});

test('invalid requests are rejected immediately', async () => {
  const n1 = await Leader.open('n1');
  n1.hears = () => 'INVALID_ARGUMENT';
  await expect(change('add', 'n2', n1)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  expect(n1.asked).toBe(1);
});

test('member remove succeeds even if the node that it removes is the only given endpoint', async () => {
  const [n1, n2] = await Promise.all([Leader.open('n1'), Leader.open('n2')]);
  n1.members = [n1.member, n2.member];
  n1.hears = () => {
    n1.end();
    return null;
  };
  expect(await change('remove', 'n1', n1)).toBe('n2\n');
});

test('member add does not report a voter that has lost its data and is still rejoining', async () => {
  const n1 = await Leader.open('n1');
  n1.hears = (time) => {
    n1.members = [n1.member, { id: 'n2', role: 'voter', client: '', linked: time === 2 }];
    return null;
  };
  await change('add', 'n2', n1);
  expect(n1.asked).toBe(2);
});

test('the command does not wait forever for a new node that is unreachable', async () => {
  const n1 = await Leader.open('n1');
  n1.members = [n1.member, { id: 'n2', role: 'learner', client: '', linked: false }];
  await expect(change('add', 'n2', n1, 500)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    details: { hint: expect.stringContaining('quorate member remove n2') },
  });
});

test('member add says that its change is committed if the cluster stops responding afterwards', async () => {
  const n1 = await Leader.open('n1');
  n1.hears = () => {
    n1.end();
    return null;
  };
  await expect(change('add', 'n2', n1, 1_000)).rejects.toMatchObject({
    outcome: 'applied',
    message: expect.stringContaining('the change is committed, but no node responded'),
  });
});
