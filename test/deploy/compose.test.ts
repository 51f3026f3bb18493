/**
 * @module-tag docker
 * @module-tag compose
 * @module-tag long
 */
import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFailed, test } from 'vitest';

import { codeBelow } from '../process/cli/operations/page.ts';
import { linesOf, run } from '../support/engine/command.ts';
import { LABEL, nodeImage } from '../support/engine/provided.ts';
import { findProgram } from '../support/engine/system-packages.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { readText } from '../tidy/repository.ts';

test('the compose file starts three healthy nodes with TLS, each of which has only its own key', async () => {
  const program = findProgram('docker-compose') ?? 'docker-compose';
  const project = `quorate-${randomBytes(4).toString('hex')}`;
  const dir = await mkdtemp(path.join(tmpdir(), `${project}-`));
  const file = path.join(dir, 'compose.yaml');
  await writeFile(file, composeFile(project));
  const compose = async (...args: readonly string[]): Promise<string> =>
    await run(program, ['--project-name', project, '--file', file, ...args]);
  let logs = '';
  onTestFailed(() => {
    process.stderr.write(logs);
  });
  try {
    await compose('up', '--detach');
    await compose('run', '--rm', '-T', 'quorate', 'init');
    await compose('run', '--rm', '-T', 'quorate', 'put', 'greeting', 'hello', '--timeout', '30s');
    await waitFor('three healthy nodes', async () => {
      const filter = ['--filter', `label=${LABEL}=${project}`, '--filter', 'health=healthy'];
      return linesOf(await run('docker', ['ps', '--quiet', ...filter])).length === 3 ? true : undefined;
    });
    const listing = "console.log(fs.readdirSync('/certs').join(), fs.existsSync('/ca/ca.key'))";
    expect((await compose('exec', '-T', 'n1', 'node', '-e', listing)).trim()).toBe(
      'ca.crt,tls.crt,tls.key false',
    );
    const issuer = (await compose('ps', '--all', '--quiet', 'certs')).trim();
    await run('docker', ['cp', `${issuer}:/ca/client`, path.join(dir, 'certs')]);
    expect(await readdir(path.join(dir, 'certs'))).toContain('tls.key');

    const [restart = ''] = codeBelow(['cluster/README.md'], 'Restart or upgrade a container', 'sh');
    const script = restart
      .replaceAll('docker compose -f cluster/compose.yaml', `${program} -p ${project} -f ${file}`)
      .replaceAll('--rm', '--rm -T')
      .replace('sleep 20', 'true');
    for (const action of ['restart n3', 'up --detach --no-deps n3']) {
      await waitFor(action, () => run('sh', ['-c', script.replace('restart n3', action)]));
    }
    await compose('stop', 'n2');
    await expect(run('sh', ['-c', script])).rejects.toThrow('unhealthy');
  } finally {
    logs = await compose('logs', '--tail=30');
    await compose('down', '--volumes', '--remove-orphans');
    await rm(dir, { recursive: true, force: true });
  }
});

/**
 * Returns the file with the image of this run and with labels for the cleanup. It has no ports, because other
 * programs may use them.
 */
function composeFile(project: string): string {
  const labels = `labels: { ${LABEL}: ${project} }`;
  return readText('cluster/compose.yaml')
    .replaceAll(/^ +ports: .*\n/gmu, '')
    .replaceAll(/^( +)image: .+$/gmu, `$1image: ${nodeImage()}\n$1${labels}`)
    .replace(/^volumes: .*$/mu, (line) => line.replaceAll('{}', `{ ${labels} }`))
    .concat(`\nnetworks: { default: { ${labels} } }\n`);
}
