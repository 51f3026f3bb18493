/** The engine and the image of a node, as prepared by test/support/engine. */
import { getContainerRuntimeClient } from 'testcontainers';
import type { ContainerRuntimeClient, GenericContainer } from 'testcontainers';

import { LABEL } from '../../support/engine/remains.mjs';

/** The label by which `test/support/engine` finds leftovers. Its value is the cluster's name. */
export { LABEL };

type HealthCheck = Parameters<GenericContainer['withHealthCheck']>[0];
export type EngineContainer = ReturnType<ContainerRuntimeClient['container']['getById']>;

/** Replaces the image's health check, which would start a process in every container every few seconds. */
export const HARDLY_EVER_CHECKED: HealthCheck = { test: ['CMD', 'node', '--version'], interval: 86_400_000 };

export function nodeImage(): string {
  return provided('QUORATE_TEST_IMAGE');
}

/** Returns the image with Node and the programs for faults. */
export function toolsImage(): string {
  return provided('QUORATE_TEST_TOOLS_IMAGE');
}

/** Returns the folder for files that tests share with containers. It is removed after the run. */
export function sharedFolder(): string {
  return provided('QUORATE_TEST_SHARED');
}

function provided(variable: string): string {
  const value = process.env[variable];
  if (value === undefined)
    throw new Error(`${variable} is not set: run container tests by npm run test:containers`);
  return value;
}

export async function engine(): Promise<ContainerRuntimeClient> {
  return await getContainerRuntimeClient();
}

export async function makeNetwork(name: string): Promise<void> {
  const client = await engine();
  await client.network.create({
    Name: name,
    Driver: 'bridge',
    Labels: { [LABEL]: name },
    Options: {
      // Nodes without TLS must not be reached from outside this machine.
      'com.docker.network.bridge.host_binding_ipv4': '127.0.0.1',
      // Peers must see each other's real addresses, and containers need no other network.
      'com.docker.network.bridge.enable_ip_masquerade': 'false',
    },
  });
}

/** Removes the containers first, and then their network and volumes. */
export async function removeAll(name: string): Promise<void> {
  const { dockerode: docker } = (await engine()).container;
  const filters = { label: [`${LABEL}=${name}`] };
  const containers = await docker.listContainers({ all: true, filters });
  await Promise.all(containers.map(({ Id }) => docker.getContainer(Id).remove({ force: true, v: true })));
  const networks = await docker.listNetworks({ filters });
  await Promise.all(networks.map(({ Id }) => docker.getNetwork(Id).remove()));
  const { Volumes: volumes } = await docker.listVolumes({ filters });
  await Promise.all(volumes.map(({ Name }) => docker.getVolume(Name).remove()));
}
