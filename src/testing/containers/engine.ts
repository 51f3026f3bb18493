/**
 * The Docker Engine as one cluster uses it. What is created here is removed by `close`, or when this process
 * exits.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { GenericContainer } from 'testcontainers';

import { CODE_DIRECTORY } from '../../server/host/package-files.ts';
import {
  connectToDocker,
  type Docker,
  type DockerConnection,
  HOST_OVERRIDE_ADVICE,
  removeScope,
  SCOPE_LABEL,
  unavailableError,
} from './docker.ts';

export type EngineContainer = ReturnType<Docker['getContainer']>;
export type Mount = Parameters<GenericContainer['withBindMounts']>[0][number];

const REAPER = new URL('../dist/testing/containers/reaper.js', CODE_DIRECTORY);
/** Under Yarn's Plug'n'Play, the reaper needs these options to load. Others, such as a debugger's, could stop it. */
const YARN_LOADER_OPTIONS = /--[\w-]+[ =](?:"[^"]*\.pnp\.[^"]*"|\S*\.pnp\.\S+)/gu;
const DAY_MS = 86_400_000;

export class Engine {
  /** A unique name: that of the network, and the beginning of the names of containers and volumes. */
  readonly scope = `quorate-${randomBytes(6).toString('hex')}`;
  /** A temporary directory that only this user can enter. */
  readonly dir = path.join(tmpdir(), this.scope);
  readonly library: DockerConnection['library'];
  readonly client: DockerConnection['client'];
  readonly docker: Docker;
  /**
   * The address of published ports. It is 127.0.0.1, unless the engine is remote or this process is in a
   * container.
   */
  readonly host: string;
  readonly #reaper: ChildProcess;
  readonly #reaperEnded: Promise<unknown>;

  private constructor({ library, client }: DockerConnection) {
    this.library = library;
    this.client = client;
    this.docker = client.container.dockerode;
    const { host, hostIps } = client.info.containerRuntime;
    const ipv4 = hostIps.find(({ family }) => family === 4);
    if (ipv4 === undefined) throw unavailableError(`${host} has no IPv4 address`, HOST_OVERRIDE_ADVICE);
    this.host = ipv4.address;
    // Detached, so that a signal to this process group does not reach it.
    this.#reaper = spawn(process.execPath, [fileURLToPath(REAPER), this.scope, this.dir], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
      env: {
        ...process.env,
        NODE_OPTIONS: process.env['NODE_OPTIONS']?.match(YARN_LOADER_OPTIONS)?.join(' ') ?? '',
      },
    });
    this.#reaperEnded = new Promise((resolve) => {
      this.#reaper.once('close', resolve);
    });
  }

  /** Rejects with RESOURCE_UNAVAILABLE if testcontainers or Docker is missing. */
  static async open(): Promise<Engine> {
    const engine = new Engine(await connectToDocker());
    try {
      await once(engine.#reaper, 'spawn');
      await mkdir(engine.dir, { mode: 0o700 });
      return engine;
    } catch (error) {
      engine.#reaper.kill('SIGKILL');
      throw error;
    }
  }

  /** `bindAddress` is the IPv4 address of the engine's host on which ports are published. */
  async createNetwork(bindAddress: string): Promise<void> {
    await this.docker.createNetwork({
      Name: this.scope,
      Driver: 'bridge',
      Labels: { [SCOPE_LABEL]: this.scope },
      Options: {
        'com.docker.network.bridge.host_binding_ipv4': bindAddress,
        // Peers must see each other's real addresses, and containers need no other network.
        'com.docker.network.bridge.enable_ip_masquerade': 'false',
      },
    });
  }

  async createVolume(name: string, options: Readonly<Record<string, string>>): Promise<void> {
    await this.docker.createVolume({
      Name: name,
      Labels: { [SCOPE_LABEL]: this.scope },
      DriverOpts: options,
    });
  }

  /** Returns a container whose start waits for nothing, even if its process exits immediately. */
  newContainer(image: string): GenericContainer {
    const { GenericContainer: Container, Wait } = this.library;
    const container = new Container(image);
    // After `exposeHostPorts`, testcontainers connects all containers except its helpers to another network.
    // That fails for a node, and would bypass the packet filter of its host.
    Reflect.set(container, 'isHelperContainer', () => true);
    return (
      container
        .withAutoCleanup(false)
        .withLabels({ [SCOPE_LABEL]: this.scope })
        .withWaitStrategy(Wait.forAll([]))
        // The image's own health check would start a process in every container every few seconds.
        .withHealthCheck({ test: ['CMD', 'node', '--version'], interval: DAY_MS })
    );
  }

  /** If the removal fails, the reaper tries it again. */
  async close(): Promise<void> {
    try {
      await removeScope(this.docker, this.scope);
      await rm(this.dir, { recursive: true, force: true });
      this.#reaper.kill('SIGKILL');
    } finally {
      this.#reaper.stdin?.destroy();
      await this.#reaperEnded;
    }
  }
}
