/** @module-tag long @module-tag runtimes */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { build, transform } from 'esbuild';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { freePorts } from '../../support/harness/free-ports.ts';
import { Leftovers } from '../../support/harness/leftovers.ts';
import { type InstalledPackage, installBothPackages } from '../../support/installed-package.ts';
import { provideRuntimes, RUNTIMES, VERSIONS } from '../../support/programs/javascript-runtimes.ts';
import { readText } from '../../tidy/repository.ts';

const PACKAGES = ['quorate-kv', 'quorate-kv-client'];
const BOTH_OK = 'ok ok';

let project: InstalledPackage;
let cluster: Cluster;
let url = '';

beforeAll(async () => {
  await provideRuntimes();
  project = await installBothPackages(RUNTIMES);
  cluster = await Cluster.start({ nodes: 1 });
  url = cluster.endpoints;
  const source = readText('test/package/runtimes/scenario.ts');
  for (const [format, file] of [
    ['esm', 'scenario.mjs'],
    ['cjs', 'scenario.cjs'],
  ] as const) {
    await project.write(file, (await transform(source, { loader: 'ts', format })).code);
  }
  const calls = PACKAGES.map((_, at) => `await scenario(sdk${at}, msgpack${at}, url, options)`);
  const both = `async function both(url, options) { return [${calls.join(', ')}].join(' '); }`;
  await project.write(
    'both.mjs',
    `${PACKAGES.map((name, at) => `import * as sdk${at} from '${name}'; import { msgpack as msgpack${at} } from '${name}/msgpack';`).join('\n')}
     import { scenario } from './scenario.mjs';
     export ${both}`,
  );
  await project.write(
    'both.cjs',
    `${PACKAGES.map((name, at) => `const sdk${at} = require('${name}'), msgpack${at} = require('${name}/msgpack').msgpack;`).join('\n')}
     const { scenario } = require('./scenario.cjs');
     exports.both = ${both}`,
  );
  await project.write('main.mjs', `import { both } from './both.mjs'; both('${url}').then(console.log);`);
  await project.write('main.cjs', `require('./both.cjs').both('${url}').then(console.log);`);
});

afterAll(async () => {
  await cluster.dispose();
  await project[Symbol.asyncDispose]();
});

function program(name: string): string {
  return path.join(RUNTIMES, 'node_modules/.bin', name);
}

const ENGINES = [
  ['Node.js', process.execPath, []],
  ['Bun', program('bun'), ['--no-install']],
  ['Deno', program('deno'), ['run', '--allow-net', '--allow-env', '--allow-read', '--allow-sys']],
] as const;

test.each(ENGINES)(
  '%s imports and requires the SDK, and exits when the client is closed',
  async (_, command, args) => {
    for (const main of ['main.mjs', 'main.cjs']) {
      expect(await project.run(command, [...args, main])).toBe(`${BOTH_OK}\n`);
    }
  },
);

test('Node.js, Bun and Deno use certificates, and get the same errors without them', async () => {
  await using secured = await startCluster({ nodes: 1, tls: true });
  await project.write(
    'secured.mjs',
    `import { readFileSync } from 'node:fs';
     import { connect } from 'quorate-kv-client';
     import { both } from './both.mjs';
     const [url, tls] = ${JSON.stringify([secured.endpoints, secured.nodes[0]?.tls])};
     const ca = readFileSync(tls + '/ca.crt', 'utf8');
     const codeOf = (options) => connect(url, options).then(() => 'connected', (error) => error.code);
     console.log(await both(url, { tls }), await codeOf({ tls: { ca }, accessToken: 'wrong' }), await codeOf({ tls: {} }));`,
  );
  for (const [name, command, args] of ENGINES) {
    expect(await project.run(command, [...args, 'secured.mjs']), name).toBe(
      `${BOTH_OK} UNAUTHENTICATED UNAUTHENTICATED\n`,
    );
  }
});

test('a server bundle of esbuild runs, as CommonJS and as a module', async () => {
  const options = {
    absWorkingDir: project.dir,
    entryPoints: ['main.mjs'],
    bundle: true,
    platform: 'node',
  } as const;
  const entryPoints = [...options.entryPoints];
  const results = [
    await build({ ...options, entryPoints, minify: true, outfile: 'out/esbuild.cjs' }),
    await build({ ...options, entryPoints, format: 'esm', external: ['ws'], outfile: 'out/esbuild.mjs' }),
  ];
  expect(results.flatMap(({ warnings }) => warnings)).toEqual([]);
  for (const file of ['out/esbuild.cjs', 'out/esbuild.mjs']) {
    expect(await project.run('node', [file])).toBe(`${BOTH_OK}\n`);
  }
});

test('a server bundle of webpack runs', async () => {
  await project.write(
    'webpack.cjs',
    `const output = { path: __dirname + '/out', filename: 'webpack.cjs' };
     const config = { mode: 'production', target: 'node', entry: './main.mjs', output, optimization: { minimize: false } };
     require('webpack')(config, (error, stats) => {
       if (error || stats.hasErrors()) throw error ?? new Error(stats.toString());
     });`,
  );
  await project.run('node', ['webpack.cjs']);
  expect(await project.run('node', ['out/webpack.cjs'])).toBe(`${BOTH_OK}\n`);
});

test("Vite's server rendering loads the SDK in development, and bundles it for production", async () => {
  await project.write(
    'vite.mjs',
    `import { build, createServer } from 'vite';
     const config = { configFile: false, logLevel: 'warn' };
     const server = await createServer({ ...config, server: { middlewareMode: true, ws: false, watch: null } });
     console.log(await (await server.ssrLoadModule('/both.mjs')).both('${url}'));
     await server.close();
     await build({ ...config, ssr: { noExternal: true }, build: { ssr: 'main.mjs', outDir: 'out/vite' } });`,
  );
  expect(await project.run('node', ['vite.mjs'])).toBe(`${BOTH_OK}\n`);
  expect(await project.run('node', ['out/vite/main.js'])).toBe(`${BOTH_OK}\n`);
});

test.each([
  ['without', []],
  ['with', ['nodejs_compat']],
])('a Cloudflare Worker %s nodejs_compat connects in each request', async (_, flags) => {
  await project.write(
    'worker.mjs',
    `import { both } from './both.mjs';
     export default { fetch: async () => new Response(await both('${url}').catch((error) => error.stack)) };`,
  );
  // As Wrangler bundles a Worker.
  await build({
    absWorkingDir: project.dir,
    entryPoints: ['worker.mjs'],
    outfile: 'out/worker.js',
    bundle: true,
    format: 'esm',
    keepNames: true,
    conditions: ['workerd', 'worker', 'browser'],
  });
  const [port] = await freePorts(1);
  await project.write(
    'out/workerd.capnp',
    `using Workerd = import "/workerd/workerd.capnp";
     const config :Workerd.Config = (
       services = [
         (name = "main", worker = (
           modules = [(name = "worker.js", esModule = embed "worker.js")],
           compatibilityDate = "2026-06-01",
           compatibilityFlags = ${JSON.stringify(flags)})),
         (name = "internet", network = (allow = ["local"]))],
       sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")]);`,
  );
  await using server = await serve('workerd', ['serve', 'out/workerd.capnp'], port);
  expect([await server.get('/'), await server.get('/')]).toEqual([BOTH_OK, BOTH_OK]);
});

test('route handlers of Next.js use the SDK, on Node.js and in the edge runtime', async () => {
  const runtimes = ['nodejs', 'edge'];
  await project.write(
    'next.config.mjs',
    `export default { turbopack: { root: ${JSON.stringify(RUNTIMES)} } };`,
  );
  for (const runtime of runtimes) {
    await project.write(
      `app/${runtime}/route.js`,
      `import { both } from '../../both.mjs';
       export const runtime = '${runtime}';
       export const dynamic = 'force-dynamic';
       export const GET = async () => new Response(await both('${url}').catch((error) => error.stack));`,
    );
  }
  await project.run(program('next'), ['build'], { NEXT_TELEMETRY_DISABLED: '1', NODE_ENV: 'production' });
  const [port] = await freePorts(1);
  await using server = await serve(
    'next',
    ['start', '--hostname', '127.0.0.1', '--port', String(port)],
    port,
  );
  for (const runtime of runtimes) expect(await server.get(`/${runtime}`), runtime).toBe(BOTH_OK);
});

const TEST = `test('the SDK and the test cluster', async () => {
  const cluster = await startTestCluster({ nodes: 3 });
  try {
    await cluster.killLeader();
    expect(await both(cluster.url)).toBe('${BOTH_OK}');
  } finally {
    await cluster.close();
  }
}, 60_000);`;

test.each(['node', 'jsdom'])(
  'Jest runs the SDK and a test cluster in the environment %s',
  async (environment) => {
    await project.write(
      'jest/sdk.test.cjs',
      `const { both } = require('../both.cjs'); const { startTestCluster } = require('quorate-kv/testing');\n${TEST}`,
    );
    const config = {
      roots: ['jest'],
      testMatch: ['**/sdk.test.cjs'],
      transform: {},
      testEnvironment: environment,
    };
    await project.run(program('jest'), ['--config', JSON.stringify(config), '--no-watchman']);
  },
);

test.each([
  ['jsdom', 'forks'],
  ['happy-dom', 'forks'],
  ['jsdom', 'vmThreads'],
])(
  'vitest runs the SDK and a test cluster in the environment %s, with the pool %s',
  async (environment, pool) => {
    await project.write(
      'vitest/sdk.test.mjs',
      `import { both } from '../both.mjs'; import { startTestCluster } from 'quorate-kv/testing';\n${TEST}`,
    );
    await project.run(program('vitest'), [
      'run',
      'vitest/sdk',
      '--globals',
      '--environment',
      environment,
      '--pool',
      pool,
    ]);
  },
);

test('docs/guide/runtimes.md names the versions that ran', () => {
  const { bun, deno, jest, jsdom, next, vite, vitest, webpack, workerd, 'happy-dom': happyDom } = VERSIONS;
  const page = readText('docs/guide/runtimes.md');
  const named = [bun, deno, jest, jsdom, next, vite, vitest, webpack, workerd, happyDom];
  expect(named.filter((version) => !page.includes(` ${version}`))).toEqual([]);
});

interface Server extends AsyncDisposable {
  get(target: string): Promise<string>;
}

/** Starts an HTTP server in the project, and waits until it answers. */
async function serve(name: string, args: readonly string[], port: number | undefined): Promise<Server> {
  const leftovers = new Leftovers();
  const env = { ...process.env, NEXT_TELEMETRY_DISABLED: '1', NODE_ENV: 'production' };
  const child = spawn(program(name), args, {
    cwd: project.dir,
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  leftovers.addProcess(child.pid);
  const exit = once(child, 'exit');
  const server: Server = {
    get: async (target) => await (await fetch(`http://127.0.0.1:${port}${target}`)).text(),
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await exit;
      leftovers.removeProcess(child.pid);
      await leftovers.close();
    },
  };
  try {
    await expect.poll(async () => await server.get('/'), { timeout: 60_000 }).toBeDefined();
  } catch (error) {
    await server[Symbol.asyncDispose]();
    throw error;
  }
  return server;
}
