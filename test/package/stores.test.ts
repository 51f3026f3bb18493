/**
 * The stores for express-session, express-rate-limit and Keyv, from both packed packages and with the real
 * libraries. examples/stores has dependencies of its own, so the type check and lint of the repository leave
 * it out.
 * @module-tag long
 */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import { type InstalledPackage, installBothPackages } from '../support/installed-package.ts';
import { runVitest } from '../support/installed-vitest.ts';
import { oldestPeer, storeLibraries } from '../support/store-libraries.ts';
import { record } from '../tidy/manifest.ts';
import { paths, ROOT, readText } from '../tidy/repository.ts';

const PACKAGES = ['quorate-kv', 'quorate-kv-client'];
const PEERS = ['express-session', 'express-rate-limit', 'keyv'];
const TSC = path.join(ROOT, 'node_modules/.bin/tsc');
const INSTALL = ['install', '--prefer-offline', '--no-audit', '--ignore-scripts'];

let installed: InstalledPackage;

beforeAll(async () => {
  installed = await installBothPackages();
});

afterAll(async () => {
  await installed[Symbol.asyncDispose]();
});

async function manifestOf(name: string): Promise<Readonly<Record<string, unknown>>> {
  const file = path.join(installed.dir, 'node_modules', name, 'package.json');
  return record(JSON.parse(await readFile(file, 'utf8')));
}

/**
 * Uses each store once through its library, as an ES module and as CommonJS. Compares what the programs
 * print.
 */
async function expectStoresToWork(name: string): Promise<void> {
  const modules = {
    express: 'express',
    limiter: 'express-rate-limit',
    session: 'express-session',
    keyv: 'keyv',
    testing: 'quorate-kv/testing',
    sdk: name,
    limits: `${name}/express-rate-limit`,
    sessions: `${name}/express-session`,
    values: `${name}/keyv`,
  };
  const program = (load: string): string => `(async () => {
    ${Object.entries(modules)
      .map(([variable, specifier]) => `const ${variable} = ${load}('${specifier}');`)
      .join('\n')}
    const main = (library) => library.default ?? library;
    const cluster = await testing.startTestCluster({ nodes: 1 });
    const db = await sdk.connect(cluster.url);
    const cache = new (main(keyv))({ store: new values.KeyvStore(db) });
    const app = main(express)();
    app.use(main(limiter)({ store: new limits.RateLimitStore(db), max: 2 }));
    app.use(main(session)({ store: new sessions.SessionStore(db), secret: 's', resave: false, saveUninitialized: false }));
    app.use((request, response) => response.json((request.session.visits = (request.session.visits ?? 0) + 1)));
    const server = app.listen(0);
    const headers = {};
    for (let visit = 0; visit < 3; visit += 1) {
      const response = await fetch('http://127.0.0.1:' + server.address().port, { headers });
      headers.cookie ??= response.headers.get('set-cookie').split(';')[0];
      console.log(response.ok ? await response.text() : response.status);
    }
    await cache.set('tea', 4, 60_000);
    for await (const [key, value] of cache.iterator()) console.log(key, value, await cache.get(key));
    server.close();
    server.closeAllConnections();
    await db.close();
    await cluster.close();
  })();`;
  await installed.write('use.mjs', program('await import'));
  await installed.write('use.cjs', program('require'));
  for (const file of ['use.mjs', 'use.cjs']) {
    expect(await installed.run('node', [file]), file).toBe('1\n2\n429\ntea 4 4\n');
  }
}

describe('without the libraries', () => {
  test.for(PACKAGES)('%s loads, and its session store names the missing library', async (name) => {
    const { peerDependenciesMeta } = await manifestOf(name);
    for (const peer of PEERS) {
      expect(record(peerDependenciesMeta)[peer]).toEqual({ optional: true });
      await expect(manifestOf(peer)).rejects.toMatchObject({ code: 'ENOENT' });
    }
    for (const load of ['import', 'require']) {
      await installed.run('node', ['-e', `${load}('${name}')`]);
      const loading = installed.run('node', ['-e', `${load}('${name}/express-session')`]);
      await expect(loading).rejects.toThrow(/Cannot find (?:package|module) 'express-session'/u);
    }
  });
});

describe('with the oldest libraries that the peer ranges allow', { timeout: 120_000 }, () => {
  beforeAll(async () => {
    await installed.run('npm', [...INSTALL, 'express@4.21.2', ...PEERS.map(oldestPeer)]);
  }, 120_000);

  test.for(PACKAGES)('the stores of %s work as ES modules and as CommonJS', expectStoresToWork);
});

describe('with the libraries of examples/stores', { timeout: 120_000 }, () => {
  beforeAll(async () => {
    await installed.run('npm', [...INSTALL, ...storeLibraries({ withTestTools: true })]);
    await installed.run('npm', [...INSTALL, '--prefix', 'old', 'typescript@5.9.3']);
  }, 120_000);

  test.for(PACKAGES)('the stores of %s work as ES modules and as CommonJS', expectStoresToWork);

  test.for(PACKAGES)('the stores of %s pass the tests of the example and a type check', async (name) => {
    const dir = `with-${name}`;
    for (const file of paths('examples/stores').filter((each) => each.endsWith('.mjs'))) {
      const text = readText(file).replaceAll(/'quorate-kv(?!\/testing)(?=['/])/gu, `'${name}`);
      await installed.write(path.join(dir, path.basename(file)), text);
    }
    const compilerOptions = {
      strict: true,
      checkJs: true,
      skipLibCheck: true,
      noEmit: true,
      module: 'nodenext',
      types: ['node'],
    };
    await installed.write('tsconfig.json', JSON.stringify({ compilerOptions, include: [dir] }));
    await installed.run(TSC, ['-p', '.']);

    const report = await runVitest(installed, ['--root', dir]);
    expect(report).toMatchObject({ success: true, numPendingTests: 0 });
    expect(report.numPassedTests).toBeGreaterThanOrEqual(58);
  });

  test.for(PACKAGES)('the types of %s fit those of the libraries, and reject mistakes', async (name) => {
    const program = `
      import { rateLimit, type Store } from 'express-rate-limit';
      import session from 'express-session';
      import { Keyv, type KeyvStoreAdapter } from 'keyv';
      import type { Db } from '${name}';
      import { RateLimitStore, type RateLimitStoreOptions } from '${name}/express-rate-limit';
      import { SessionStore, type SessionStoreOptions } from '${name}/express-session';
      import { KeyvStore, type KeyvStoreOptions } from '${name}/keyv';
      declare module 'express-session' {
        interface SessionData { visits: number }
      }
      declare const db: Db, options: RateLimitStoreOptions & SessionStoreOptions & KeyvStoreOptions;

      const sessions: SessionStore = new SessionStore(db.namespace('app/'), options);
      session({ store: sessions, secret: 's' });
      sessions.get('id', (_, data) => data?.visits satisfies number | undefined);
      rateLimit({ store: new RateLimitStore(db, options) satisfies Store });
      new Keyv<number>(new KeyvStore(db, options) satisfies KeyvStoreAdapter);

      // @ts-expect-error
      new SessionStore({ client: db });
      // @ts-expect-error
      sessions.get('id', (_, data) => data?.visits satisfies string | undefined);
      // @ts-expect-error
      new RateLimitStore(db, { windowMs: 1 });
      // @ts-expect-error
      new KeyvStore(db, { prefix: 1 });`;
    for (const file of ['consumer.cts', 'consumer.mts']) await installed.write(file, program);
    const consumers = [
      [TSC, 'consumer.mts', { module: 'nodenext', exactOptionalPropertyTypes: true }],
      [TSC, 'consumer.mts', { module: 'esnext', moduleResolution: 'bundler' }],
      [TSC, 'consumer.cts', { module: 'node16' }],
      ['old/node_modules/.bin/tsc', 'consumer.cts', { module: 'commonjs', esModuleInterop: true }],
    ] as const;
    for (const [tsc, file, modules] of consumers) {
      const compilerOptions = { ...modules, strict: true, target: 'es2022', types: ['node'], noEmit: true };
      await installed.write('tsconfig.json', JSON.stringify({ compilerOptions, files: [file] }));
      await installed.run(tsc, ['-p', '.']);
    }
  });
});
