/**
 * Publishes a prepared clone to a local registry, and follows its README and guides with the newest npm, pnpm
 * and Yarn. The first test publishes what the others install.
 * @module-tag docker
 * @module-tag long
 */
import { cp, mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { hashSync } from 'bcryptjs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import { freeDemoPort } from '../support/demo.ts';
import { run } from '../support/engine/command.ts';
import { LABEL } from '../support/engine/provided.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { paths, ROOT, readText } from '../tidy/repository.ts';
import { type Registry, startRegistry } from './support/registry.ts';

const timeout = 600_000;
const RESERVE = 'node scripts/release/reserve-names.ts';
const CHECK = `node scripts/release/check-tag.ts ada/quorate "v$(node -p 'require("./package.json").version')"`;
const PUBLISH = 'node scripts/release/publish-packages.ts';
const MANAGERS = [
  { name: 'npm', add: 'npm install', exec: 'npx --no --', node: 'node', reinstall: 'npm ci' },
  { name: 'pnpm', add: 'pnpm add', exec: 'pnpm', node: 'node', reinstall: 'pnpm install --frozen-lockfile' },
  { name: 'yarn', add: 'yarn add', exec: 'yarn', node: 'yarn node', reinstall: 'yarn install --immutable' },
];

let registry: Registry;

/** Splits the guide's block for `pnpm-workspace.yaml` at its comment. */
async function pnpmSettings(): Promise<{ forQuorate: string; forTestcontainers: string }> {
  const block = await blockOf('docs/guide/runtimes.md', 'pnpm and Yarn');
  const [forQuorate = '', forTestcontainers = ''] = block.split('  # Only for testcontainers:');
  return { forQuorate, forTestcontainers };
}

/** Runs a script in a directory below the registry's, and returns all its output. */
async function shell(dir: string, script: string): Promise<string> {
  const log = path.join(registry.dir, 'output.log');
  const logged = `(set -e\n${script}\n) >${log} 2>&1; code=$?; cat ${log}; cat ${log} >&2; exit $code`;
  return await run('bash', ['-c', logged], { cwd: path.join(registry.dir, dir), env: registry.env });
}

/** Returns the first code block below a heading of a page, as it is published. */
async function blockOf(page: string, heading: string): Promise<string> {
  const text = await readFile(path.join(registry.dir, 'clone', page), 'utf8');
  const [, block] = new RegExp(`# ${heading}\n.*?\`\`\`\\w+\n(.*?)\`\`\``, 'su').exec(text) ?? [];
  return block ?? expect.fail(`${page} has no code below "${heading}"`);
}

beforeAll(async () => {
  registry = await startRegistry();
  const clone = path.join(registry.dir, 'clone');
  for (const file of [...paths(), 'dist']) {
    await cp(path.join(ROOT, file), path.join(clone, file), { recursive: true });
  }
  await symlink(path.join(ROOT, 'node_modules'), path.join(clone, 'node_modules'));
  await shell(
    'clone',
    `git init; git config user.name Ada; git config user.email ada@example.com; git add .; git commit -qm copy
    npm run release:prepare -- ada
    mkdir release; npm pack --ignore-scripts --pack-destination release; node scripts/build/pack-client.ts release`,
  );
}, timeout);

afterAll(() => registry[Symbol.asyncDispose](), timeout);

test('a release needs both names to be ours, and each step can be repeated', { timeout }, async () => {
  await expect(shell('clone', CHECK)).rejects.toThrow('not reserved on npm');
  await shell('clone', `${RESERVE} eve; npm unpublish --force quorate-kv-client`);
  for (const step of [`${RESERVE} ada`, CHECK, PUBLISH]) {
    await expect(shell('clone', step)).rejects.toThrow('quorate-kv appears to belong to someone else');
  }
  await expect(shell('clone', 'npm view quorate-kv-client')).rejects.toThrow('E404');
  const unreachable = '--registry http://127.0.0.1:1 --fetch-retries 0';
  await expect(shell('clone', `${RESERVE} ada ${unreachable}`)).rejects.toThrow(/npm view.*ECONNREFUSED/su);

  const release = `${RESERVE} ada; ${CHECK}; ${PUBLISH}`;
  await shell('clone', `npm unpublish --force quorate-kv; ${release}`);
  expect(await shell('clone', release)).toMatch(/already ours.*ghcr\.io\/ada.*already published/su);
});

describe.each(MANAGERS)(
  'in an empty project with $name',
  { timeout },
  ({ name, add, exec, node, reinstall }) => {
    const save = (file: string, text: string) => writeFile(path.join(registry.dir, name, file), text);

    test('the quick start works, and so do the commands that write files', async () => {
      await mkdir(path.join(registry.dir, name));
      await save('package.json', '{}');
      if (name === 'pnpm') {
        await save('pnpm-workspace.yaml', (await pnpmSettings()).forQuorate);
      } else if (name === 'yarn') {
        await save('.yarnrc.yml', /npmPreapproved[^`]+/u.exec(readText('docs/guide/runtimes.md'))?.[0] ?? '');
      }
      const [install = '', start = ''] = (await blockOf('README.md', 'Quick start')).split('\n');
      await shell(name, install.replace('npm install', add));

      const port = await freeDemoPort();
      const url = `quorate://${[0, 10, 20].map((offset) => `127.0.0.1:${port + offset}`).join()}`;
      await save('hello.mjs', (await blockOf('README.md', 'Quorate')).replace(/quorate:\/\/[^']+/u, url));
      await save('typed', await blockOf('README.md', 'Start three or five nodes'));
      const quorate = `${exec} quorate`;
      // The demo exits when its input is closed, also after a failure.
      const output = await shell(
        name,
        `exec 3> >(${name === 'npm' ? start : `${quorate} demo`} --port ${port} >demo.log 2>&1)
      trap 'exec 3>&-; wait $!; cat demo.log' EXIT
      cat typed >&3
      timeout 60 sh -c 'until grep -qs hello demo.log; do sleep 0.1; done'
      ${node} hello.mjs
      export QUORATE_ENDPOINTS=${url}
      ${quorate} export keys.jsonl; cat keys.jsonl
      ${quorate} lock nightly -- echo alone
      ${quorate} snapshot save backup
      ${quorate} snapshot restore backup --dir restored --peers n1=127.0.0.1:7401
      ${quorate} certs --dir certs --cluster test --peers n1=127.0.0.1:7401`,
      );
      expect(output).toMatch(/red\nFENCED\n.*config\/color.*alone.*killed.*hello/su);
    });

    test('a clean install with the test libraries succeeds', async () => {
      if (name === 'pnpm') {
        // pnpm has added entries of its own to the file.
        const settings = await readFile(path.join(registry.dir, name, 'pnpm-workspace.yaml'), 'utf8');
        const { forTestcontainers } = await pnpmSettings();
        await save('pnpm-workspace.yaml', settings.replace('allowBuilds:', `$&${forTestcontainers}`));
      }
      const libraries = 'quorate-kv-client testcontainers vitest vite express-session';
      await shell(name, `${add} ${libraries}; rm -rf node_modules .pnp.*; ${reinstall}`);
      // Jest has install scripts of its own.
      await shell(name, `${add} jest ${name === 'pnpm' ? '--config.strict-dep-builds=false' : ''}`);
    });

    test('every entry point loads, and a node runs with TLS, an audit log and its bcrypt thread', async () => {
      const subpaths = Object.keys(JSON.parse(readText('package.json')).exports).filter(
        (each) => !each.endsWith('.json'),
      );
      const entries = subpaths
        .flatMap((subpath) => ['quorate-kv', 'quorate-kv-client'].map((each) => path.join(each, subpath)))
        .filter((entry) => !/client\/(?:server|testing)/u.test(entry));
      await save(
        'entries.cjs',
        `const entries = ${JSON.stringify(entries)};
      for (const entry of entries) require(entry);
      Promise.all(entries.map((entry) => import(entry))).then(async () => {
        const settings = { id: 'n1', data: 'data', port: 0, tls: 'certs/n1', auditFile: 'audit.log' };
        await (await require('quorate-kv/server').startNode(settings)).stop();
        const server = require('node:path').dirname(require.resolve('quorate-kv/server'));
        const { verifyPassword } = await import(server + '/access/authentication/passwords.js');
        console.log('verified:', (await verifyPassword('secret', '${hashSync('secret', 4)}')) !== null);
      });`,
      );
      expect(await shell(name, `${node} entries.cjs`)).toContain('verified: true');
    });

    test('the testing guide works with Jest, and partitions a cluster in process and in containers', async () => {
      await save('store.test.js', await blockOf('docs/guide/testing.md', 'Test with Jest'));
      await save('faults.mjs', await blockOf('docs/guide/testing.md', 'Inject faults'));
      await save('lock.test.ts', await blockOf('docs/guide/testing.md', 'Partitions in containers'));
      await shell(name, `${exec} jest store.test.js; ${node} faults.mjs; ${exec} vitest run lock.test.ts`);
    });

    test('the containers of a process that exits without closing its cluster are removed', async () => {
      await save(
        'exit.cjs',
        "require('quorate-kv/testing').startContainerCluster().then(() => process.exit())",
      );
      await shell(name, `${node} exit.cjs`);
      const listVolumes = ['volume', 'ls', '--quiet', '--filter', `label=${LABEL}`];
      await waitFor(
        'the removal of the cluster',
        async () => (await run('docker', listVolumes)) === '' || undefined,
      );
    });
  },
);
