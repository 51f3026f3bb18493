/**
 * Runs store-cases.mjs with each major version that the peer ranges allow.
 * @module-tag long
 * @module-tag redis
 */
import path from 'node:path';
import { expect, test } from 'vitest';

import { installPackage } from '../support/installed-package.ts';
import { newestReleases, oldestPeer } from '../support/store-libraries.ts';
import { ROOT, readText } from '../tidy/repository.ts';

const WITH_OLDER_RELEASES = [
  '--prefer-offline',
  'cache-manager@7.2.12',
  'connect-redis@9.0.0',
  'express@4.21.2',
  'rate-limit-redis@4.2.0',
  'redis@6.4.0',
];
const RELEASES = {
  oldest: [
    ...['express-rate-limit', 'express-session', 'keyv'].map(oldestPeer),
    '@keyv/redis@2.8.5',
    ...WITH_OLDER_RELEASES,
  ],
  intermediate: [
    'express-rate-limit@7.5.1',
    'express-session@1.18.2',
    'keyv@5.6.0',
    '@keyv/redis@5.1.6',
    ...WITH_OLDER_RELEASES,
  ],
  newest: newestReleases([
    '@keyv/redis@6.3.0',
    'cache-manager@7.2.12',
    'connect-redis@11.0.0',
    'express@5.3.0',
    'express-rate-limit@8.7.6',
    'express-session@1.19.0',
    'keyv@6.3.0',
    'rate-limit-redis@6.0.2',
    'redis@6.4.0',
  ]),
};

const KEYV_CONSUMER = `
  import Keyv from 'keyv';
  import type { KeyvStore } from 'quorate-kv/keyv';
  declare const store: KeyvStore;
  new Keyv({ store });
  new Keyv(store);`;

test.for(Object.entries(RELEASES))(
  'the stores behave like the Redis stores with the %s libraries',
  { timeout: 240_000 },
  async ([, libraries]) => {
    await using installed = await installPackage();
    await installed.run('npm', ['install', '--no-audit', '--ignore-scripts', ...libraries]);
    await installed.write('cases.mjs', readText('test/package/store-cases.mjs'));
    expect(await installed.run('node', ['--test-reporter=tap', 'cases.mjs'])).toMatch(
      /# pass [1-9]\d+\n# fail 0/u,
    );

    await installed.write('consumer.mts', KEYV_CONSUMER);
    const flags = ['--strict', '--noEmit', '--skipLibCheck', '--module', 'nodenext', '--types', 'node'];
    await installed.run(path.join(ROOT, 'node_modules/.bin/tsc'), [...flags, 'consumer.mts']);
  },
);
