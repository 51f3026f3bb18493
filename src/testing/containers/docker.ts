/** Finds the Docker Engine through testcontainers, and removes what a cluster has created on it. */
import type * as Testcontainers from 'testcontainers';

import { messageOf } from '../../base/thrown.ts';
import { QuorateError } from '../../wire/errors.ts';
import { settleAll } from '../cluster/settle-all.ts';

/** The label of every container, network and volume. Its value is the scope of the cluster. */
export const SCOPE_LABEL = 'dev.quorate.test';
export const HOST_OVERRIDE_ADVICE =
  "set TESTCONTAINERS_HOST_OVERRIDE to the address of Docker's host, such as 127.0.0.1";

export type Docker = Testcontainers.ContainerRuntimeClient['container']['dockerode'];

export interface DockerConnection {
  readonly library: typeof Testcontainers;
  readonly client: Testcontainers.ContainerRuntimeClient;
}

/** Rejects with RESOURCE_UNAVAILABLE, and says what failed and how to fix it. */
export async function connectToDocker(): Promise<DockerConnection> {
  // An optional peer dependency: applications that use only `startTestCluster` do not have it.
  const library = await import('testcontainers').catch((cause: unknown) => {
    const problem = `failed to load the testcontainers package (${messageOf(cause)})`;
    throw unavailableError(
      problem,
      'run npm install --save-dev testcontainers, or add it with pnpm or Yarn',
      cause,
    );
  });
  // testcontainers tries several addresses, and reports why each one failed only to its debug log.
  const { log } = library;
  const debug = log.debug.bind(log);
  const failures = new Set<string>();
  log.debug = (message, options) => {
    const failure = /does not work: "(?:Error: )?(.*)"/su.exec(message)?.[1];
    if (failure !== undefined) failures.add(failure.trim());
    debug(message, options);
  };
  try {
    return { library, client: await library.getContainerRuntimeClient() };
  } catch (cause) {
    const reason = [...failures].join('; ') || messageOf(cause);
    throw unavailableError(`cannot use Docker Engine (${reason})`, adviceFor(reason), cause);
  } finally {
    // Uncovers the method of the logger's class.
    Reflect.deleteProperty(log, 'debug');
  }
}

function adviceFor(reason: string): string {
  // In a container, testcontainers looks up the address of Docker's host in the default bridge network.
  if (/no such network|getaddrinfo/u.test(reason)) return HOST_OVERRIDE_ADVICE;
  if (reason.includes('HTTP code')) return "check the engine's log";
  if (reason.includes('EACCES')) return 'run as root, or add this user to the docker group';
  return 'install and start Docker Engine or Docker Desktop. If `docker info` works, set DOCKER_HOST to the address in `docker context ls`';
}

/** Puts the advice into the message, because test runners do not print the hint of an error. */
export function unavailableError(problem: string, advice: string, cause?: unknown): QuorateError {
  return new QuorateError('RESOURCE_UNAVAILABLE', `${problem}: ${advice}`, { cause });
}

/** Removes the containers first, and then their network and volumes. Returns how many things there were. */
export async function removeScope(docker: Docker, scope: string): Promise<number> {
  const filters = { label: [`${SCOPE_LABEL}=${scope}`] };
  const containers = await docker.listContainers({ all: true, filters });
  await settleAll(containers.map(({ Id }) => docker.getContainer(Id).remove({ force: true, v: true })));
  const networks = await docker.listNetworks({ filters });
  await settleAll(networks.map(({ Id }) => removeNetwork(docker, Id)));
  // By name: if a container is created after its volume was removed, the engine makes the volume again
  // without a label.
  const volumes = (await docker.listVolumes({ filters: { name: [scope] } })).Volumes ?? [];
  await settleAll(volumes.map(({ Name }) => docker.getVolume(Name).remove()));
  return containers.length + networks.length + volumes.length;
}

/** Disconnects the application's containers, which would prevent the removal. They belong to the test. */
async function removeNetwork(docker: Docker, id: string): Promise<void> {
  const network = docker.getNetwork(id);
  const { Containers: attached = {} } = await network.inspect();
  // The test may be stopping a container right now. If one stays connected, the removal reports it.
  await Promise.allSettled(
    Object.keys(attached).map((Container) => network.disconnect({ Container, Force: true })),
  );
  await network.remove();
}
