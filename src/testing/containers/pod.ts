/**
 * The host of a node: a container with the network namespace and the volume, which stay when the node
 * restarts. The tools that inject faults run in it.
 */
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { Engine, Mount } from './engine.ts';
import { CLIENT_PORT, CONTROL_PORT, DATA_DIRECTORY, NODE_UID, VOLUME_MOUNT_PATH } from './node-command.ts';
import { type CommandRunner, startRunner } from './runner.ts';

export interface PodOptions {
  readonly mounts?: readonly Mount[];
  /** Options of the engine's volume driver. */
  readonly volume?: Readonly<Record<string, string>>;
}

export interface Pod {
  /** The host name that other nodes connect to, and the name of the volume. */
  readonly name: string;
  /** HOST:PORT of the client port, for this process. The host never restarts, so the port stays. */
  readonly clientAddress: string;
  /** HOST:PORT of the control port, for this process. */
  readonly controlAddress: string;
  /** The id for Docker's `container:` network mode. */
  readonly containerId: string;
  /** The address in the cluster's network. It does not change when the node restarts. */
  readonly address: string;
  /**
   * The MAC address in that network. The filter identifies hosts by it, because address translation does not
   * change it.
   */
  readonly mac: string;
  /** Runs a command of the base image in the host, as its root. */
  readonly run: CommandRunner;
}

/** The first process of a host. It creates the data directory, and serves the control port. */
const HOST_PROGRAM = `
fs.mkdirSync('${DATA_DIRECTORY}', { mode: 0o700 });
fs.chownSync('${DATA_DIRECTORY}', ${NODE_UID}, ${NODE_UID});
process.on('SIGTERM', () => process.exit(0));
net
  .createServer((outer) => stream.pipeline(outer, net.connect(${CLIENT_PORT}, '127.0.0.1'), outer, () => {}))
  .listen(${CONTROL_PORT}, '0.0.0.0', () => console.log('listening'));`;

/** `name` must begin with the engine's `scope`. `image` has Node.js and nft. */
export async function startPod(
  engine: Engine,
  image: string,
  name: string,
  { mounts = [], volume = {} }: PodOptions,
): Promise<Pod> {
  await engine.createVolume(name, volume);
  // Without a network alias, because testcontainers would then also join the default bridge, which bypasses
  // the packet filter.
  const started = await engine
    .newContainer(image)
    .withName(name)
    .withNetworkMode(engine.scope)
    .withExposedPorts(CLIENT_PORT, CONTROL_PORT)
    .withEntrypoint(['node', '--eval', HOST_PROGRAM])
    .withAddedCapabilities('NET_ADMIN')
    .withBindMounts([{ source: name, target: VOLUME_MOUNT_PATH, mode: 'rw' }, ...mounts])
    .withWaitStrategy(engine.library.Wait.forLogMessage(/^listening/u))
    .start();
  const container = engine.docker.getContainer(started.getId());
  const place = (await container.inspect()).NetworkSettings.Networks[engine.scope];
  if (place === undefined) throw new Error(`${name} is not on ${engine.scope}`);
  const published = (port: number): string =>
    formatEndpoint({ host: engine.host, port: started.getMappedPort(port) });
  return {
    name,
    clientAddress: published(CLIENT_PORT),
    controlAddress: published(CONTROL_PORT),
    containerId: started.getId(),
    address: place.IPAddress,
    mac: place.MacAddress,
    run: await startRunner(container),
  };
}
