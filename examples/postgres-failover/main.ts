import { text } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { connect, type Db } from 'quorate-kv';

import { numberOf } from '../../test/support/number-of.ts';
import { median } from '../../test/support/trials/figures.ts';
import { Deployment } from './deployment.ts';
import type { Server } from './server.ts';
import { Writer } from './writer.ts';

/** Patroni keeps the name of the primary here, with a lease. */
const PRIMARY_KEY = '/service/demo/leader';
/** Committed before each failover, so that there is something to lose. */
const ROWS_BEFORE = 100;

const { values: options } = parseArgs({
  options: {
    failovers: { type: 'string', default: '1' },
    'kill-store-leader': { type: 'boolean', default: false },
  },
});
const rounds = numberOf('--failovers', options.failovers);

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
console.log('starting three nodes of Quorate, three PostgreSQL servers with Patroni, and HAProxy');
const deployment = await Deployment.start();
try {
  await run();
} catch (error) {
  console.error(error, deployment.printed);
  process.exitCode = 1;
} finally {
  await deployment.close();
  process.exit();
}

async function run() {
  const db = await connect(deployment.store.endpoints);
  let { primary, standby } = await deployment.complete();
  await query('CREATE TABLE payments (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY)');
  const writer = new Writer(() => deployment.psql());
  await writer.commit();
  console.log(`${primary.name} is the primary, and each commit also waits for ${standby.name}`);

  const outages: number[] = [];
  let lost = 0;
  while (outages.length < rounds) {
    if (options['kill-store-leader']) await killStoreLeader(writer);
    const former = primary;
    outages.push(await failOver(db, writer, former));
    lost = Math.max(lost, await lostRows(writer));
    former.start();
    ({ primary, standby } = await deployment.complete(former));
    console.log(`         ${former.name} is a standby now, and each commit also waits for ${standby.name}`);
  }
  writer.stop();
  console.log(
    `\nRTO ${seconds(median(outages))} (median of ${rounds}), ${seconds(Math.max(...outages))} (worst)`,
  );
  console.log(`RPO ${lost} of ${writer.rows.length} committed rows lost`);
  if (lost > 0) process.exitCode = 1;
}

/** Returns the milliseconds until a client can commit again. */
async function failOver(db: Db, writer: Writer, primary: Server) {
  await writer.more(ROWS_BEFORE);
  const changes = db.watch(PRIMARY_KEY);
  await changes.started();
  const killedAt = performance.now();
  const say = (fact: string, at = performance.now()) =>
    console.log(`${seconds(at - killedAt).padStart(7)}  ${fact}`);
  primary.crash();
  say(`${primary.name} and its Patroni are killed after ${writer.rows.length} committed rows`);
  for await (const { events } of changes) {
    const next = events[0]?.entry?.text();
    say(
      next === undefined ? `the lease of ${primary.name} in Quorate expires` : `${next} becomes the primary`,
    );
    if (next !== undefined) break;
  }
  const { committedAt } = await writer.commit(killedAt);
  say('the next row is committed', committedAt);
  return committedAt - killedAt;
}

/** Kills Quorate's leader and starts it again. PostgreSQL must not notice. */
async function killStoreLeader(writer: Writer) {
  const killedAt = performance.now();
  const leader = await deployment.store.leader();
  await leader.kill9();
  await leader.start();
  await deployment.store.fullyRecovered();
  await writer.commit();
  console.log(
    `Quorate's leader was killed; the longest time without a commit was ${seconds(writer.longestPause(killedAt))}`,
  );
}

/** Returns how many rows are missing whose commit was confirmed. */
async function lostRows(writer: Writer) {
  const committed = writer.rows.map((row) => row.id);
  const found = new Set((await query('SELECT id FROM payments')).split('\n').map(Number));
  return committed.filter((id) => !found.has(id)).length;
}

/** Runs `sql`, and returns a line for each row. */
async function query(sql: string): Promise<string> {
  const psql = deployment.psql();
  psql.stdin.end(sql);
  return await text(psql.stdout);
}

function seconds(ms: number) {
  return `${(ms / 1_000).toFixed(1)} s`;
}
