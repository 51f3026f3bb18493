/**
 * Pastes the commands that a failed start prints in the image.
 * @module-tag docker
 * @module-tag long
 */
import { randomBytes } from 'node:crypto';
import { beforeEach, expect, onTestFinished, test } from 'vitest';

import { connect } from '../../src/client/index.ts';
import { linesOf, run } from '../support/engine/command.ts';
import { LABEL, nodeImage } from '../support/engine/provided.ts';
import { freePorts } from '../support/harness/free-ports.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { readText } from '../tidy/repository.ts';

const [, IMAGE = ''] = /^ARG IMAGE_NAME=(.+)$/mu.exec(readText('cluster/Dockerfile')) ?? [];
const [, GUIDE_RUN = '', GUIDE_PUT = ''] = /```sh\n(.+)\n(.+)/u.exec(readText('cluster/README.md')) ?? [];

let scope: string;
let address: string;

beforeEach(async () => {
  scope = `hints-${randomBytes(4).toString('hex')}`;
  address = `127.0.0.1:${(await freePorts(1)).join()}`;
  await run('docker', ['network', 'create', `--label=${LABEL}=${scope}`, scope]);
  onTestFinished(async () => {
    const containers = linesOf(await run('docker', ['ps', '-aq', `--filter=label=${LABEL}=${scope}`]));
    for (const id of containers) await run('docker', ['rm', '--force', '--volumes', id]);
    const volumes = linesOf(await run('docker', ['volume', 'ls', '-q', `--filter=name=${scope}`]));
    for (const name of volumes) await run('docker', ['volume', 'rm', name]);
    await run('docker', ['network', 'rm', scope]);
  });
});

/**
 * Runs commands with this test's names, port and image. The engine of the tests has no default network, and
 * its base image may lack `env`, which the first line of the `quorate` command needs.
 */
async function paste(commands: string): Promise<string> {
  const script = commands
    .replaceAll(' quorate-', ` ${scope}-`)
    .replaceAll('-p 127.0.0.1:7400', `-p ${address}`)
    .replaceAll(IMAGE, nodeImage())
    .replaceAll('docker run', `$& --network=${scope} --label=${LABEL}=${scope}`)
    .replaceAll(/(docker exec \S+) quorate/gu, '$1 node /usr/local/bin/quorate');
  return await run('sh', ['-ec', script]);
}

/** Returns the output of a command that must fail. */
async function failureOf(command: string): Promise<string> {
  return await paste(`! ${command} 2>&1`);
}

/** Returns the Docker command in a hint, which is either text or part of a JSON log line. */
function commandIn(output: string): string {
  expect(output).toContain('  docker run ');
  return /docker run [^\r\n\\"]+/u.exec(output)?.[0] ?? '';
}

async function readGreeting(): Promise<string | undefined> {
  await waitFor('a ready node', () =>
    fetch(`http://${address}/readyz`).then(
      ({ ok }) => ok || undefined,
      () => undefined,
    ),
  );
  await using db = await connect(`quorate://${address}`);
  return (await db.get('greeting'))?.text();
}

test('every incomplete start of a single node prints the first command of the guide', async () => {
  const starts = ['--standalone', '--insecure', '--id a', '--id a --cluster c'].map(
    (flags) => `${IMAGE} start ${flags}`,
  );
  for (const args of [IMAGE, `--env ETCD_NAME=a ${IMAGE}`, ...starts]) {
    const output = await failureOf(`docker run ${args}`);
    expect(commandIn(output), args).toBe(GUIDE_RUN);
    expect(output).not.toContain('listen on 127.0.0.1');
  }
});

test('the first hint starts a node that serves docker exec and the host, and keeps its data', async () => {
  const command = commandIn(await failureOf(`docker run ${IMAGE}`));
  await paste(`${command}\n${GUIDE_PUT}`);
  expect(await readGreeting()).toBe('hello');
  expect(await paste('docker port quorate-dev')).toBe(`7400/tcp -> ${address}\n`);

  await paste(`docker rm --force --volumes quorate-dev\n${command}`);
  expect(await readGreeting()).toBe('hello');
});

test('the hint for corrupt data salvages the volume and restarts the container', async () => {
  await paste(`${GUIDE_RUN}\n${GUIDE_PUT}\ndocker stop quorate-dev`);
  const corrupt = `-e "fs.rmSync('/data/quorate.watermark')"`;
  await paste(`docker run --volumes-from quorate-dev --entrypoint node ${IMAGE} ${corrupt}`);
  const salvage = commandIn(await failureOf('docker start --attach quorate-dev'));
  expect(await failureOf(`(${salvage})`)).toContain('repeat your restore command with --accept-loss');
  await paste(salvage.replace('restore', '$& --accept-loss'));
  expect(await readGreeting()).toBe('hello');
});

test('the hint for a missing certificate issues one with which the node serves', async () => {
  const start = `${IMAGE} start --standalone --id a --tls /certs`;
  const output = await failureOf(`docker run --tty ${start}`);
  await paste(commandIn(output));
  const [, mount] = /this container with (-v \S+)/u.exec(output) ?? [];
  await paste(`docker run --detach --name quorate-tls ${mount} -v quorate-ca:/ca ${start}`);
  await paste('docker exec quorate-tls quorate put a b --tls /ca/root --timeout 30s');
});
