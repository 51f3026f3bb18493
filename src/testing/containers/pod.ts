/**
 * The host of a node: a container with the network namespace and the volume, which stay when the node restarts. The
 * programs that make faults run in it.
 */
import { fileURLToPath } from 'node:url';

import { GenericContainer } from 'testcontainers';

import { CLIENT_PORT, DISK } from './node-command.ts';
import { engine, LABEL, toolsImage } from './engine.ts';
import { startRunner } from './runner.ts';
import type { Run } from './runner.ts';
import { Started } from './started.ts';

/** The mount point of the repository's test folder in a host. */
const TESTS = '/test';
/** This folder in a host. */
export const SUPPORT = `${TESTS}/containers/support`;

export interface Pod {
  /** The id for Docker's `container:` network mode. */
  readonly containerId: string;
  /** The address in the cluster's network. It does not change when the node restarts. */
  readonly address: string;
  /**
   * The MAC address in that network. The filter identifies hosts by it, because address translation does not change
   * it.
   */
  readonly mac: string;
  /** Runs a program of the tools image in the host, as its root. */
  readonly run: Run;
}

const HOLD = 'process.on("SIGTERM", () => process.exit(0)); setInterval(() => {}, 2 ** 30)';

/** `name` is the host name that other nodes connect to, so it must be unique on this engine. Its volume has the same name. */
export async function startPod(name: string, network: string, hostPort: number): Promise<Pod> {
  // Without a network alias, because testcontainers would then also join the default bridge, which bypasses the
  // packet filter.
  const started = await new GenericContainer(toolsImage())
    .withName(name)
    .withNetworkMode(network)
    .withExposedPorts({ container: CLIENT_PORT, host: hostPort })
    .withEntrypoint(['node', '-e', HOLD])
    .withLabels({ [LABEL]: network })
    .withAddedCapabilities('NET_ADMIN')
    .withBindMounts([
      { source: name, target: DISK, mode: 'rw' },
      { source: fileURLToPath(new URL('../..', import.meta.url)), target: TESTS, mode: 'ro' },
    ])
    .withWaitStrategy(new Started())
    .start();
  const client = await engine();
  const container = client.container.getById(started.getId());
  const { NetworkSettings } = await client.container.inspect(container);
  const place = NetworkSettings.Networks[network];
  if (place === undefined) throw new Error(`${name} is not on ${network}`);
  const { IPAddress: address, MacAddress: mac } = place;
  const run = await startRunner(container, `${SUPPORT}/in-pod/runner.mjs`);
  return { containerId: started.getId(), address, mac, run };
}
