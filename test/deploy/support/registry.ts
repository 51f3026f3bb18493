/** A local npm registry (Verdaccio), with today's releases of npm, pnpm and Yarn to use it. */
import { spawn } from 'node:child_process';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { run } from '../../support/engine/command.ts';
import { freePorts } from '../../support/harness/free-ports.ts';
import { Leftovers } from '../../support/harness/leftovers.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

const TOOLS = ['npm@latest', 'pnpm@latest', '@yarnpkg/cli-dist@latest', 'verdaccio@latest'];

export interface Registry extends AsyncDisposable {
  /** A temporary directory, which is also the home of the package managers. */
  readonly dir: string;
  /** The variables that select the package managers and this registry. */
  readonly env: Readonly<Record<string, string>>;
}

/** Anyone may publish Quorate's packages to it. All other packages come from this machine's registry. */
export async function startRegistry(): Promise<Registry> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-registry-'));
  const leftovers = new Leftovers();
  leftovers.addDirectory(dir);
  const tools = path.join(dir, 'tools');
  const PATH = [`${tools}/node_modules/.bin`, process.env['PATH']].join(':');
  await run('npm', ['install', '--prefix', tools, '--no-audit', '--no-fund', ...TOOLS], { env: { PATH } });

  const address = `127.0.0.1:${(await freePorts(1)).join()}`;
  const url = `http://${address}`;
  const config = {
    storage: path.join(dir, 'storage'),
    uplinks: { upstream: { url: (await run('npm', ['config', 'get', 'registry'])).trim(), maxage: '1h' } },
    packages: {
      'quorate-kv*': { access: '$all', publish: '$all', unpublish: '$all' },
      '**': { access: '$all', proxy: 'upstream' },
    },
  };
  await writeFile(path.join(dir, 'verdaccio.yaml'), JSON.stringify(config));
  await writeFile(path.join(dir, '.npmrc'), `registry=${url}\n//${address}/:_authToken=any\naudit=false\n`);
  const env = {
    PATH,
    HOME: dir,
    // `npm test` passes its own configuration down in variables, which would override the file.
    npm_config_userconfig: path.join(dir, '.npmrc'),
    npm_config_registry: url,
    npm_config_loglevel: 'notice',
    YARN_NPM_REGISTRY_SERVER: url,
    YARN_UNSAFE_HTTP_WHITELIST: '127.0.0.1',
  };
  const args = ['--config', path.join(dir, 'verdaccio.yaml'), '--listen', address];
  leftovers.addProcess(spawn('verdaccio', args, { env: { ...process.env, ...env }, stdio: 'ignore' }).pid);
  await waitFor('a response of Verdaccio', () => fetch(`${url}/-/ping`).catch(() => undefined), 60_000);
  return { dir, env, [Symbol.asyncDispose]: () => leftovers.close() };
}
