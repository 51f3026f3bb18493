/**
 * Members that are added by their peer address or as replicas.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { type CommandResult, quorate } from './cli-process.ts';

test.each([{ tls: false }, { tls: true }])(
  'a replica that was added by its address keeps its number, and votes only after promote, TLS: $tls',
  { timeout: 180_000 },
  async ({ tls }) => {
    await using cluster = await startCluster({ nodes: 2, tls });
    const { clientKeys } = cluster.backend;
    const leader = await cluster.leader();
    const run = (line: string): Promise<CommandResult> =>
      quorate([
        ...line.split(' '),
        '--endpoints',
        leader.client,
        ...(clientKeys === null ? [] : ['--tls', clientKeys]),
      ]);
    const n3 = await cluster.backend.addNode('n3');
    const id = (await run('member add --peer 127.0.0.1:1 --replica')).out.trim();
    expect((await run('member list')).out).toContain(`${id}\tinvited-replica\t127.0.0.1:1`);
    expect((await run('doctor')).out).toContain(`quorate member remove ${id}`);
    expect((await run(`member promote ${id} --timeout 1s`)).err).toContain('has not joined');

    // n3 knows only the follower, which passes its request on.
    const [follower] = await cluster.followers();
    const args = n3.args.with(
      n3.args.indexOf('--peers') + 1,
      `${follower?.id}=${follower?.peer},n3=${n3.peer}`,
    );
    n3.launch(args);
    await waitFor('the advice', () =>
      n3.log.find((line) => line.includes(`no pending member matches its --peers address ${n3.peer}`)),
    );
    expect(await run(`member update ${id} --peer ${n3.peer}`)).toMatchObject({ code: 0 });
    await n3.ready();
    await n3.kill9();
    await cluster.wipe(n3);
    n3.launch(args);
    await waitFor('n3 to be back', async () => ((await n3.status()).isReplica ? true : undefined));
    expect((await run('member list')).out).toContain('n3\treplica');
    expect((await run('doctor')).out).toContain('quorate member promote n3');

    expect(await run('member promote n3')).toMatchObject({ code: 0 });
    expect((await run('member list')).out).toContain('n3\tvoter');
    expect(await leader.status()).toMatchObject({
      registrations: [{ number: id, name: 'n3', isReplica: false }],
    });
  },
);
