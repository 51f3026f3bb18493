/**
 * Runs CoreDNS, three nodes and three candidates, makes the leading one fail, and asks for the name. See
 * README.md.
 */
import { Resolver } from 'node:dns/promises';
import { symlink } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import { findProgram } from '../../test/support/engine/system-packages.ts';
import { Cluster } from '../../test/support/harness/cluster.ts';
import { freePorts } from '../../test/support/harness/free-ports.ts';
import { MAIN } from '../../test/support/harness/local-node.ts';
import { ProcessGroup } from '../../test/support/harness/process-group.ts';
import { SupervisedProcess } from '../../test/support/harness/supervised-process.ts';
import { waitFor } from '../../test/support/harness/wait-for.ts';

const NAME = 'db.example.test';
const ADDRESSES = ['192.0.2.1', '192.0.2.2', '192.0.2.3'];
const NO_ADDRESS = 'no address';
const COREFILE = fileURLToPath(new URL('coredns.conf', import.meta.url));
const PUBLISH_NAME = fileURLToPath(new URL('publish-name.sh', import.meta.url));

const program = findProgram('coredns');
if (program === null) {
  console.error(
    'Not found: coredns. Install it from coredns.io or conda-forge, and add its directory to PATH.',
  );
  process.exit(2);
}

const store = await Cluster.start();
const group = await ProcessGroup.create();
const [port = 0] = await freePorts(1);
const resolver = new Resolver({ timeout: 1_000, tries: 1 });
resolver.setServers([`127.0.0.1:${port}`]);
const coreDns = new SupervisedProcess('coredns', group);
const candidates = ADDRESSES.map((address) => new SupervisedProcess(address, group));
try {
  const [N1 = '', N2 = '', N3 = ''] = store.nodes.map(({ client }) => client);
  coreDns.spawn({ program, args: ['-conf', COREFILE], env: { DNS_PORT: String(port), N1, N2, N3 } });
  await symlink(MAIN, path.join(group.dir, 'quorate'));
  const env = { PATH: `${group.dir}:${process.env['PATH']}`, QUORATE_ENDPOINTS: store.endpoints };
  for (const candidate of candidates) {
    const args = [MAIN, 'elect', 'db', '--ttl', '5s', '--', PUBLISH_NAME, NAME, candidate.id];
    candidate.spawn({ program: process.execPath, args, env });
  }

  const first = await expectAnswer('three candidates start', isCandidate);
  await (await store.leader()).kill9();
  await expectAnswer('the leader of Quorate is killed', (answer) => answer === first);
  await candidateAt(first).stop();
  const second = await expectAnswer(
    `${first} is stopped`,
    (answer) => answer !== first && isCandidate(answer),
  );
  await candidateAt(second).kill9();
  const third = await expectAnswer(
    `${second} is killed`,
    (answer) => answer !== second && isCandidate(answer),
  );
  await candidateAt(third).kill9();
  await expectAnswer(`${third}, the last one, is killed`, (answer) => answer === NO_ADDRESS);
} catch (error) {
  console.error([coreDns, ...candidates].map((each) => each.tail()).join('\n'));
  throw error;
} finally {
  await group.close();
  await store.dispose();
}

/** Asks CoreDNS until its answer is the expected one. */
async function expectAnswer(event: string, isExpected: (answer: string) => boolean) {
  const begunAt = performance.now();
  const answer = await waitFor(`the answer after "${event}"`, async () => {
    const addresses = await resolver.resolve4(NAME).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOTFOUND') return [NO_ADDRESS];
      throw error;
    });
    return isExpected(addresses.join()) ? addresses.join() : undefined;
  });
  console.log(
    `${event}: ${NAME} has ${answer} after ${((performance.now() - begunAt) / 1_000).toFixed(1)} s`,
  );
  return answer;
}

function isCandidate(answer: string) {
  return ADDRESSES.includes(answer);
}

function candidateAt(address: string) {
  const found = candidates.find(({ id }) => id === address);
  if (found === undefined) throw new Error(`no candidate has ${address}`);
  return found;
}
