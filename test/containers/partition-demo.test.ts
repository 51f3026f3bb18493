/** Runs examples/partition, which is `npm run demo:partition`, with short phases. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { cp, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';

import { editsOf } from '../simulator/mutants/mutant.ts';
import { MUTANTS } from '../simulator/mutants/mutants.ts';
import { Build } from '../support/edited-build.ts';
import { run } from '../support/engine/command.ts';
import { freePorts } from '../support/harness/free-ports.ts';
import { report } from '../support/report.ts';
import { ROOT, readText } from '../tidy/repository.ts';

const EXAMPLE = 'examples/partition/main.mjs';
const FALLBACK = 'The five nodes run in this process instead.';
const MINORITY_SERVED =
  /FAILED: the minority acknowledged [1-9].*FAILED: \d+ of \d+ acknowledged writes are lost/su;
/** With this address, testcontainers fails with every engine that it finds. */
const WITHOUT_DOCKER = { TESTCONTAINERS_HOST_OVERRIDE: 'no..host' };
const timeout = 240_000;

test('the leader and a follower of five are partitioned: they acknowledge nothing, a stale lock holder is rejected, and no write is lost', {
  tags: ['docker'],
  timeout,
}, async () => {
  const { code, out } = await runDemo(ROOT);
  report(out.replaceAll('\n', '\n    '));
  expect(out).not.toContain(FALLBACK);
  expectWholeStory(out);
  expect(code).toBe(0);
});

test('without Docker, the demo gives the cause, runs in its process, and says so in its last line', {
  tags: ['long'],
}, async () => {
  const { code, out } = await runDemo(ROOT, WITHOUT_DOCKER);
  expect(out).toMatch(/getaddrinfo \w+ no\.\.host|install and start Docker/u);
  expect(out).toMatch(/no containers were used\.\n$/u);
  expect(out).toContain(FALLBACK);
  expectWholeStory(out);
  expect(code).toBe(0);
});

test('the notice quotes the error of an engine that is running', { tags: ['long'] }, async () => {
  const engine = createServer((_, response) => response.writeHead(500).end('{"message":"no bridge"}'));
  const [port] = await freePorts(1);
  await once(engine.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void engine.close());
  const { out } = await runDemo(ROOT, { ...WITHOUT_DOCKER, DOCKER_HOST: `tcp://127.0.0.1:${port}` });
  expect(out).toMatch(/Containers are unavailable: .*no bridge/u);
  expect(out).not.toContain('install and start Docker');
});

test.each([
  { NO_COLOR: '', hasColor: true },
  { NO_COLOR: '1', hasColor: false },
])(
  'on a terminal with NO_COLOR=$NO_COLOR, the demo prints colors: $hasColor',
  { tags: ['long'], skip: process.platform !== 'linux' },
  async ({ NO_COLOR, hasColor }) => {
    const env = { ...WITHOUT_DOCKER, TERM: 'xterm', NO_COLOR };
    const args = ['--quiet', '--return', '--command', `node ${EXAMPLE} 1`, '/dev/null'];
    const out = await run('script', args, { cwd: ROOT, env });
    expect(out.includes('\u001b[')).toBe(hasColor);
    expectWholeStory(stripVTControlCharacters(out));
  },
);

test('the demo fails if a mutant lets the minority acknowledge writes', { tags: ['long'] }, async () => {
  const { code, out } = await runDemo(await packageWithMutant(), WITHOUT_DOCKER);
  expect(out).toMatch(MINORITY_SERVED);
  expect(code).toBe(1);
});

test('the demo also fails with that bug in containers', { tags: ['docker', 'long'], timeout }, async () => {
  const { code, out } = await runDemo(await packageWithMutant());
  expect(out).not.toContain(FALLBACK);
  expect(out).toMatch(MINORITY_SERVED);
  expect(code).toBe(1);
});

test('the demo imports only public entry points', () => {
  const text = readText(EXAMPLE);
  expect(text.match(/(?<= from ')(?!node:)[^']+/gu)).toEqual(['quorate-kv', 'quorate-kv/testing']);
});

function expectWholeStory(out: string): void {
  expect(out).toMatch(/console: http:.*Network partition: .*elects.*FENCED.*healed: .*All checks passed/su);
  expect(out.match(/ ok: /gu)).toHaveLength(5);
  expect(out.match(/^n\d {2}[L=.]+$/gmu)).toHaveLength(5);
}

function runDemo(root: string, env = {}): Promise<{ readonly code: number | null; readonly out: string }> {
  return new Promise((resolve) => {
    const options = { cwd: root, env: { ...process.env, ...env } };
    const child = execFile(process.execPath, [EXAMPLE, '1'], options, (_, stdout, stderr) =>
      resolve({ code: child.exitCode, out: stdout + stderr }),
    );
    onTestFinished(() => void child.kill('SIGKILL'));
  });
}

/** Returns the directory of a copy of the package. */
async function packageWithMutant(): Promise<string> {
  const build = await Build.edited(
    MUTANTS.filter(({ name }) => name === 'raft-minority-commits').flatMap(editsOf),
  );
  onTestFinished(() => build.dispose());
  const root = path.resolve(build.main, '../../..');
  await cp(path.join(ROOT, EXAMPLE), path.join(root, EXAMPLE));
  // The bundled command does not contain the edit.
  await writeFile(path.join(root, 'dist/bin/quorate.js'), "import('../cli/main.js');");
  return root;
}
