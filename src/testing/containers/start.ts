/** Starts a test cluster whose nodes run in containers. */
import { resolveSettings } from '../../server/config/resolve.ts';
import { QuorateError } from '../../wire/errors.ts';
import { checkArgumentCount } from '../../wire/extra-arguments.ts';
import { messageOf } from '../../wire/thrown.ts';
import type { Backend } from '../cluster/backend.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { ContainerCluster, ContainerClusterOptions, TestSettings } from '../cluster/contract.ts';
import { checkOptions } from '../cluster/options.ts';
import { settleAll } from '../cluster/settle-all.ts';
import { Deployment } from './deployment.ts';
import { ContainerMember } from './member.ts';
import { DATA_DIRECTORY, SETTINGS_FILE } from './node-command.ts';
import { unavailableError } from './docker.ts';

/**
 * Starts each node in a container, and resolves when all serve. Needs Docker and the package testcontainers, and rejects
 * with RESOURCE_UNAVAILABLE without them. The first call on a machine builds two images. Close the cluster with
 * `await using` or `close()`. Its containers are also removed if this process is interrupted or killed.
 */
export async function startContainerCluster(
  options: ContainerClusterOptions = {},
): Promise<ContainerCluster> {
  checkArgumentCount(arguments, 1);
  const { ids, image, settings } = checkOptions('startContainerCluster', options);
  // Rejects an invalid setting before any container starts.
  const values = { ...settings, id: 'n1', data: DATA_DIRECTORY };
  resolveSettings({ options: { name: 'the settings of startContainerCluster', values } });
  try {
    return await Deployment.open({ ids, image }, (deployment) => startNodes(deployment, settings));
  } catch (cause) {
    if (QuorateError.is(cause)) throw cause;
    throw new QuorateError('RESOURCE_UNAVAILABLE', `Docker cannot start the cluster: ${messageOf(cause)}`, {
      cause,
    });
  }
}

async function startNodes(deployment: Deployment, settings: TestSettings): Promise<ContainerCluster> {
  const backend = backendOf(deployment, settings);
  const cluster = new Cluster(backend);
  const started = await cluster.start().catch((cause: unknown) => {
    if (!QuorateError.is(cause) || cause.code !== 'TIMEOUT') throw cause;
    const problems = backend.members.flatMap(({ lastProblem }) => lastProblem ?? []);
    if (problems.length === 0) throw cause;
    const advice =
      "containers must be able to reach each other, and this process must be able to reach their published ports. If it runs in a container, set TESTCONTAINERS_HOST_OVERRIDE to the address of Docker's host";
    throw unavailableError(`${cause.message} (${problems.join('; ')})`, advice, cause);
  });
  return {
    ...started,
    cutLink: cluster.nodeMethod((from, to) => cluster.cutLink(cluster.memberOf(from), cluster.memberOf(to))),
    isolateClients: cluster.nodeMethod((nodes) =>
      deployment.network.isolateClients(nodes === undefined ? backend.members : cluster.membersOf(nodes)),
    ),
    pause: cluster.nodeMethod((node) => cluster.memberOf(node).pause()),
    resume: cluster.nodeMethod((node) => cluster.memberOf(node).resume()),
  };
}

function backendOf(deployment: Deployment, settings: TestSettings): Backend<ContainerMember> {
  const { network, pods } = deployment;
  const files = [{ target: SETTINGS_FILE, content: JSON.stringify({ ...settings, drills: true }) }];
  const onLine = (line: string): void => {
    if (settings.logLevel !== 'silent') process.stderr.write(`${line}\n`);
  };
  const members = [...pods].map(
    ([id, pod]) =>
      new ContainerMember(deployment.newNode(id, pod, ['--config', SETTINGS_FILE], { files, onLine }), pod),
  );
  return {
    members,
    pollIntervalMs: 50,
    found: async () => (await members[0]?.found()) ?? false,
    setLinks: (hears) => network.shape(hears),
    async heal() {
      await settleAll([network.isolateClients([]), ...members.map((member) => member.resume())]);
    },
    async close() {
      for (const member of members) member.expectEnd();
      await deployment.close();
    },
  };
}
