/** Starts a test cluster whose nodes run in containers. */

import { messageOf } from '../../base/thrown.ts';
import { checkArgumentCount } from '../../input/extra-arguments.ts';
import { resolveSettings } from '../../server/config/resolve.ts';
import { QuorateError } from '../../wire/errors.ts';
import { NO_DISCOVERY } from '../../wire/names/endpoints.ts';
import type { Backend } from '../cluster/backend.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { ContainerCluster, ContainerClusterOptions, TestSettings } from '../cluster/contract.ts';
import { checkOptions } from '../cluster/options.ts';
import { settleAll } from '../cluster/settle-all.ts';
import { openLink } from '../in-process/link.ts';
import { AppContainer } from './app-container.ts';
import { Deployment } from './deployment.ts';
import { unavailableError } from './docker.ts';
import { ContainerMember } from './member.ts';
import { CLIENT_PORT, DATA_DIRECTORY, SETTINGS_FILE } from './node-command.ts';

/**
 * Starts a cluster in Docker containers, and resolves when all nodes are ready. It requires a running Docker
 * Engine and the `testcontainers` package. The first call builds the images `localhost/quorate-test-base` and
 * `localhost/quorate-test`, so give the test a long timeout.
 *
 * Close the cluster with `await using` or `close()`. If this process exits first, a helper process removes
 * the containers, which have the label `dev.quorate.test`.
 *
 * Each node has a sidecar container with `NET_ADMIN` for its packet filter. The nodes do not use TLS. Their
 * ports are published on 127.0.0.1, or on the engine's address if the engine is remote or the test runs in a
 * container. An engine behind NAT publishes them on all its interfaces.
 *
 * @param options - The number of nodes, their settings and their image.
 * @throws
 * - `CONFIG_INVALID` if an option or setting is unknown or out of range.
 * - `RESOURCE_UNAVAILABLE` if Docker, `testcontainers` or the image is missing, or the containers cannot be
 *   started or reached.
 * - `TIMEOUT` if the nodes do not elect a leader within 30 seconds.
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
  const addresses = [...deployment.pods.values()].map(({ name }) => `${name}:${CLIENT_PORT}`);
  const own = {
    // The nodes advertise their published ports, which a container cannot reach.
    network: {
      name: deployment.engine.scope,
      url: `quorate://${addresses.join(',')}${NO_DISCOVERY}`,
      addresses,
    },
    pause: cluster.method((node) => cluster.memberOf(node).pause()),
    resume: cluster.method((node) => cluster.memberOf(node).resume()),
  };
  return await cluster.start(own).catch((cause: unknown) => {
    if (!QuorateError.is(cause) || cause.code !== 'TIMEOUT') throw cause;
    const problems = backend.members.flatMap(({ lastProblem }) => lastProblem ?? []);
    if (problems.length === 0) throw cause;
    const advice =
      "containers must be able to reach each other, and this process must be able to reach their published ports. If it runs in a container, set TESTCONTAINERS_HOST_OVERRIDE to the address of Docker's host";
    throw unavailableError(`${cause.message} (${problems.join('; ')})`, advice, cause);
  });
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
    bootstrap: async () => (await members[0]?.bootstrap()) ?? false,
    setLinks: (hears, isolated) =>
      network.shape(
        hears,
        isolated.filter((host) => host instanceof AppContainer),
      ),
    findContainer: (given) => AppContainer.find(deployment.engine, given),
    isolateClients: (isolated) => network.isolateClients(isolated),
    openLink: () => openLink(members),
    async heal() {
      await settleAll([network.isolateClients([]), ...members.map((member) => member.resume())]);
    },
    async close() {
      for (const member of members) member.expectEnd();
      await deployment.close();
    },
  };
}
