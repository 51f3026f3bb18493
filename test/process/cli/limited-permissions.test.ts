/** @module-tag long */
import { expect, test } from 'vitest';

import { fetchAccess, sendChanges } from '../../../src/cli/commands/access/access-client.ts';
import { parseGrants } from '../../../src/server/access/authorization/rules-parser.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { quorate } from './cli-process.ts';

test('a login with permissions to only some keys can put a value from standard input, and see its age', async () => {
  await using cluster = await Cluster.start();
  const env = { QUORATE_ENDPOINTS: cluster.endpoints, QUORATE_TIMEOUT: '30s' };
  for (const [line, input] of [
    ['access password root', 'secret-word'],
    ['access apply -', 'user ada use app/*'],
    ['access password ada --user root:secret-word', 'secret-word'],
    ['put app/x - --user ada:secret-word', 'value'],
  ] as const) {
    const result = await quorate(line.split(' '), { env, input });
    expect(result.code, `${line}: ${JSON.stringify(result)}`).toBe(0);
  }
  const { out } = await quorate('history app/x -o json --user ada:secret-word'.split(' '), { env });
  expect(JSON.parse(out)).toMatchObject({ type: 'put', ageMs: expect.any(Number) });
});

test('doctor names paused queues and misleading schedules and rules to a user who may read them, and the rules survive an export', async () => {
  await using cluster = await Cluster.start();
  const env = { QUORATE_ENDPOINTS: cluster.endpoints, QUORATE_TIMEOUT: '30s' };
  const run = (line: string, input = '') => quorate(line.split(' '), { env, input });
  const db = await cluster.connect();
  // More queues than one page come before the one with the schedule that version 0.3 has stored.
  await Promise.all(
    Array.from({ length: 40 }, (_, at) => db.queue(`a${at}`).schedule('s', { cron: '@daily' }, '')),
  );
  const record = { cron: '0 12 * * ? *', timezone: 'UTC', jobOptions: {}, occurrenceMs: 0 };
  await db.put('~queue/reports#schedule/noon', JSON.stringify(record));
  await db.queue('a 39').pause();
  await run('access password root', 'secret-word');
  await run('access apply -', 'auth off\nuser ada observe');
  await run('access password ada', 'secret-word');
  const connection = { endpoints: cluster.endpoints };
  await sendChanges(
    await fetchAccess({ connection, timeoutMs: 30_000 }),
    parseGrants('read "config/*"', '').map((grant) => ({ type: 'grant', role: 'ada', grant })),
  );
  expect(await run('access enable')).toMatchObject({ code: 0 });

  const misleading = async (user: string) => {
    const { out } = await run(`doctor -o raw --user ${user}:secret-word`);
    expect(out).toContain('loopback-only');
    return out.split('\n').filter((line) => /paused|misleading|unchecked/u.test(line));
  };
  expect(await misleading('root')).toEqual([
    expect.stringMatching(/^warning\tqueue-paused.*"a 39" is paused.*\tquorate queue resume 'a 39'$/u),
    expect.stringMatching(/^warning\tschedule-misleading.*"noon" of queue "reports".*ends with a year/u),
    expect.stringMatching(/^note\trule-misleading.*read "config\/\*" of ada/u),
  ]);
  expect(await misleading('ada')).toEqual([]);

  const { out: exported } = await run('access export --user root:secret-word');
  expect(exported).toContain('read "config/\\u002a"');
  expect(await run('access apply - --user root:secret-word', exported)).toMatchObject({
    code: 0,
    err: expect.stringContaining('already up to date'),
  });
});
