/**
 * One node. Each start is a new container in the namespace of the node's host. Also counts the node's faults.
 */
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { GenericContainer } from 'testcontainers';

import { systemClock } from '../../base/system-clock.ts';
import { messageOf } from '../../base/thrown.ts';
import { sleep } from '../../base/wait.ts';
import type { NodeState } from '../cluster/backend.ts';
import type { Engine, EngineContainer, Mount } from './engine.ts';
import { NODE_UID, VOLUME_MOUNT_PATH } from './node-command.ts';
import type { Pod } from './pod.ts';

export interface NodeContainerOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly mounts?: readonly Mount[];
  /** Files to create in the container. */
  readonly files?: readonly { readonly target: string; readonly content: string }[];
  readonly beforeStart?: () => void;
  /** Receives each line that the node prints. */
  readonly onLine?: (line: string) => void;
}

export interface NodeContainerPlan extends NodeContainerOptions {
  readonly id: string;
  readonly engine: Engine;
  readonly image: string;
  readonly pod: Pod;
  readonly command: readonly string[];
}

interface Life {
  readonly container: EngineContainer;
  readonly ended: Promise<void>;
}

const READY = /"event":"ready"/u;
const MAX_LOG_LINES = 4_000;
/**
 * With many clusters on one machine, nodes start slowly. If a node exits instead, that is reported
 * immediately.
 */
const START_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_S = 15;
const PAUSE_ATTEMPTS = 100;
const PAUSE_AGAIN_MS = 50;

export class NodeContainer {
  readonly #plan: NodeContainerPlan;
  readonly #log: string[] = [];
  readonly #count = { starts: 0, kills: 0, pauses: 0, faulted: 0 };
  #life: Life | null = null;
  #state: NodeState = 'down';
  #exitCode: number | null = null;

  constructor(plan: NodeContainerPlan) {
    this.#plan = plan;
  }

  get id(): string {
    return this.#plan.id;
  }

  get log(): readonly string[] {
    return this.#log;
  }

  get alive(): boolean {
    return this.#state !== 'down';
  }

  get proof() {
    return { id: this.id, state: this.#state, ...this.#count, exitCode: this.#exitCode };
  }

  /** Resolves when the node is ready, and rejects if it exits. */
  async start(): Promise<void> {
    await this.#begin((container) =>
      container.withWaitStrategy(this.#plan.engine.library.Wait.forLogMessage(READY)),
    );
  }

  /** Starts the container without waiting for any output. */
  async launch(): Promise<void> {
    await this.#begin((container) => container);
  }

  async kill9(): Promise<void> {
    const { container, ended } = this.#living();
    this.#count.kills += 1;
    await container.kill({ signal: 'SIGKILL' });
    // A killed container only exits when it is resumed. It executes no further instruction.
    if (this.#state === 'paused') await container.unpause().catch(() => {});
    await ended;
  }

  async stop(): Promise<void> {
    await this.resume();
    const { container, ended } = this.#living();
    await container.stop({ t: STOP_TIMEOUT_S });
    await ended;
  }

  /**
   * If a thread is waiting for its disk, the engine gives up ("unable to freeze") and resumes the container.
   * So this is repeated.
   */
  async pause(): Promise<void> {
    const { container } = this.#living();
    for (let attempt = 1; ; attempt += 1) {
      try {
        await container.pause();
        break;
      } catch (error) {
        if (attempt === PAUSE_ATTEMPTS) throw error;
        await sleep(systemClock, PAUSE_AGAIN_MS);
      }
    }
    this.#count.pauses += 1;
    this.#state = 'paused';
  }

  async resume(): Promise<void> {
    if (this.#state !== 'paused') return;
    await this.#living().container.unpause();
    this.#state = 'running';
  }

  async signal(name: NodeJS.Signals): Promise<void> {
    await this.#living().container.kill({ signal: name });
  }

  wasFaulted(): void {
    this.#count.faulted += 1;
  }

  async #begin(withWait: (container: GenericContainer) => GenericContainer): Promise<void> {
    if (this.alive) throw new Error(`${this.id} is already running`);
    this.#plan.beforeStart?.();
    this.#count.starts += 1;
    this.#exitCode = null;
    this.#state = 'running';
    const name = `${this.#plan.pod.name}-life-${this.#count.starts}`;
    this.#note(`-- starting as ${name}`);
    const container = this.#plan.engine.docker.getContainer(name);
    try {
      await withWait(this.#container(name)).start();
      this.#life = { container, ended: this.#untilEnd(container) };
    } catch (error) {
      await container.kill().catch(() => {});
      await this.#untilEnd(container);
      throw new Error(`${this.id} failed to start: ${messageOf(error)}\n${this.#log.slice(-40).join('\n')}`, {
        cause: error,
      });
    }
  }

  #container(name: string): GenericContainer {
    const { engine, image, pod, command, env = {}, mounts = [], files = [], onLine } = this.#plan;
    return engine
      .newContainer(image)
      .withName(name)
      .withNetworkMode(`container:${pod.containerId}`)
      .withUser(`${NODE_UID}:${NODE_UID}`)
      .withEnvironment({ ...env })
      .withBindMounts([{ source: pod.name, target: VOLUME_MOUNT_PATH, mode: 'rw' }, ...mounts])
      .withCopyContentToContainer([...files])
      .withCommand([...command])
      .withStartupTimeout(START_TIMEOUT_MS)
      .withLogConsumer((stream: Readable) => {
        createInterface({ input: stream }).on('line', (line) => {
          this.#note(line);
          onLine?.(line);
        });
      });
  }

  /** Never rejects: a container that the engine does not know has exited as well. */
  async #untilEnd(container: EngineContainer): Promise<void> {
    const code = await container.wait().then(
      ({ StatusCode }: { readonly StatusCode: number }) => StatusCode,
      () => null,
    );
    this.#note(`-- exited with code ${code}`);
    this.#exitCode = code;
    this.#state = 'down';
    this.#life = null;
  }

  #living(): Life {
    if (this.#life === null) throw new Error(`${this.id} is not running`);
    return this.#life;
  }

  #note(line: string): void {
    this.#log.push(line);
    if (this.#log.length > MAX_LOG_LINES) this.#log.splice(0, MAX_LOG_LINES / 2);
  }
}
