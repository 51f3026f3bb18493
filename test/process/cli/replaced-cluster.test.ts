/**
 * What a running application is told when a new cluster takes over the addresses of its own.
 * @module-tag long
 */
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { connect } from 'quorate-kv';
import { expect, onTestFinished, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { startDemo } from '../../support/demo.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { ROOT } from '../../tidy/repository.ts';
import { quorate } from './cli-process.ts';

const QUORATE = path.join(ROOT, 'dist/bin/quorate.js');
const REPLACED = /^the cluster was replaced by a different one at [\d.:]+; restart the application$/u;

/** Returns the messages of this process's warnings. The list grows until the test ends. */
function collectWarnings(): readonly string[] {
  const messages: string[] = [];
  const listener = ({ message }: Error): void => void messages.push(message);
  process.on('warning', listener);
  onTestFinished(() => void process.off('warning', listener));
  return messages;
}

test('after a restart of the demo, the warning and the calls say to restart the application', async () => {
  const warnings = collectWarnings();
  await using first = await startDemo(QUORATE, ROOT);
  const url = `quorate://${first.endpoints.join()}`;
  await using db = await connect(url);
  await db.put('a', '1');
  await first[Symbol.asyncDispose]();
  await using second = await startDemo(QUORATE, ROOT, Number(new URL(`http://${first.endpoints[0]}`).port));

  await expect(db.get('a')).rejects.toMatchObject({
    code: 'WRONG_CLUSTER',
    message: expect.stringMatching(REPLACED),
  });
  await waitFor('the warning', () => warnings.find((message) => REPLACED.test(message)));
  expect(warnings.join()).not.toContain('init');
  await using restarted = await connect(`quorate://${second.endpoints.join()}`);
  expect(await restarted.get('a')).toBeUndefined();
});

test('neither before nor after empty nodes are bootstrapped is the application told to run init', async () => {
  const warnings = collectWarnings();
  await using cluster = await startCluster();
  await using db = await connect(cluster.endpoints);
  await db.put('a', '1');
  await Promise.all(cluster.nodes.map((node) => node.kill9()));
  for (const node of cluster.nodes) {
    await rm(node.dataDir, { recursive: true });
    node.launch();
  }

  await waitFor('all nodes reject the client', () =>
    db.status().endpoints.every(({ failure }) => failure?.message.includes('has no data')) ? true : undefined,
  );
  await expect(db.get('a', { timeoutMs: 500 })).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    message: expect.stringMatching(
      /: the node has no data; if the cluster was replaced, restart the application\)$/u,
    ),
  });
  await waitFor('the warning of the outage', () => warnings[0]);

  expect(await quorate(['init', '--endpoints', cluster.endpoints])).toMatchObject({ code: 0 });
  await waitFor('the warning of the replacement', () => warnings.find((message) => REPLACED.test(message)));
  expect(warnings.join()).not.toContain('init');
});
