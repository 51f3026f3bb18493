/** Creates and removes the hosts of a cluster. */
import { chmod, mkdir, rm } from 'node:fs/promises';
import path from 'node:path';

import { freePorts } from '../../support/harness/free-ports.mjs';
import { buildMachineFaults } from '../../support/faults/machine-faults.mjs';
import { able, unable } from '../../support/faults/vocabulary.ts';
import type { Capabilities } from '../../support/faults/vocabulary.ts';
import { containerCapabilities } from './capabilities.ts';
import { makeVolume } from './disk.ts';
import { makeNetwork, removeAll, sharedFolder } from './engine.ts';
import { ContainerHost } from './host.ts';
import { PEER_PORT } from './node-command.ts';
import { startPod } from './pod.ts';

export interface BuiltHosts {
  readonly name: string;
  readonly hosts: readonly ContainerHost[];
  readonly capabilities: Capabilities;
  /**
   * Creates a machine with a new address and an empty volume for a node of this name. Only its own `--peers` contains
   * the address.
   */
  readonly newMachine: (id: string) => Promise<ContainerHost>;
}

export interface HostOptions {
  /** Gives each host a small disk in memory, which `fillDisk` needs. @default false */
  readonly ownDisks?: boolean;
  /** The zone of each node, from n1 on. @default none */
  readonly zones?: readonly string[];
}

interface Seat {
  readonly id: string;
  readonly podName: string;
  readonly port: number;
}

/** `name` must be unique on this engine. If this fails, `tearDown` removes everything that was created. */
export async function buildHosts(
  name: string,
  count: number,
  args: readonly string[],
  { ownDisks = false, zones = [] }: HostOptions = {},
): Promise<BuiltHosts> {
  const folder = folderOf(name);
  await mkdir(folder);
  // The user of the nodes must reach the files, whatever the umask is.
  await chmod(folder, 0o755);
  await makeNetwork(name);
  const faults = buildMachineFaults(folder);
  const library = 'library' in faults ? faults.library : null;
  // Uses fixed ports, because Docker would choose other ones after each start.
  const seats = (await freePorts(count)).map((port, place) => {
    const id = `n${place + 1}`;
    return { id, podName: `${name}-${id}`, port };
  });
  const build = async ({ id, podName, port }: Seat, all: readonly Seat[]): Promise<ContainerHost> => {
    await makeVolume(podName, name, { small: ownDisks });
    const pod = await startPod(podName, name, port);
    const peers = all.map((each) => `${each.id}=${each.podName}:${PEER_PORT}`).join(',');
    const client = `127.0.0.1:${port}`;
    const zone = zones[all.findIndex((each) => each.id === id)];
    return await ContainerHost.make({
      id,
      podName,
      client,
      pod,
      cluster: name,
      peers,
      args: zone === undefined ? args : [...args, '--zone', zone],
      folder,
      library,
    });
  };
  const hosts = await Promise.all(seats.map(async (seat) => await build(seat, seats)));
  const newMachine = async (id: string): Promise<ContainerHost> => {
    const [port = 0] = await freePorts(1);
    const seat = { id, podName: `${name}-${id}-new`, port };
    return await build(
      seat,
      seats.map((each) => (each.id === id ? seat : each)),
    );
  };
  const machine = 'library' in faults ? able : unable(faults.why);
  const fillDisk = ownDisks ? able : unable('the cluster was started without `ownDisks`');
  return { name, hosts, capabilities: containerCapabilities(machine, fillDisk), newMachine };
}

export async function tearDown(name: string): Promise<void> {
  await removeAll(name);
  await rm(folderOf(name), { recursive: true, force: true });
}

function folderOf(name: string): string {
  return path.join(sharedFolder(), name);
}
