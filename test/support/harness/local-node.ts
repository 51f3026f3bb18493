import path from 'node:path';
import { fileURLToPath } from 'node:url';

import type { NodeStatus } from '../../../src/admin/status.ts';
import type { Machine } from './backend.ts';
import type { ProcessGroup } from './process-group.ts';
import { initWhile, readStatus } from './status.ts';
import { SupervisedProcess } from './supervised-process.ts';

export interface NodePlan {
  readonly id: string;
  /** HOST:PORT on which the process listens for clients. */
  readonly client: string;
  readonly peer: string;
  readonly dataDir: string;
  readonly args: readonly string[];
  /** Shared by the nodes of a cluster. `isNew` is true until one of them has been ready. */
  readonly bootstrapping?: { isNew: boolean };
  /** HOST:PORT at which clients reach the node, if that is not `client`. */
  readonly proxy?: string | undefined;
  /** The program to run instead of the `quorate` of this tree. */
  readonly main?: string | undefined;
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** The directory of the control group that the node runs in. @default that of this process */
  readonly cgroup?: string | undefined;
  /** The directory with a client's certificates, if the node uses TLS. */
  readonly tls?: string | undefined;
  /** Simulates faults of the node's clock and disk. */
  readonly machine?: Machine | null | undefined;
}

export const MAIN = fileURLToPath(new URL('../../../dist/bin/quorate.js', import.meta.url));
/**
 * The nodes share one machine, so each gets one background thread of V8, as in src/cli/commands/demo/node-process.ts.
 */
const ONE_V8_THREAD = '--v8-pool-size=1';
/** The process must be in the control group before it starts, because Node chooses its memory limits then. */
const ENTER_AND_RUN = 'echo $$ > "$0/cgroup.procs" && exec "$@"';
/** On a busy machine, a node under load can need more than a second to answer. */
const STATUS_TIMEOUT_MS = 10_000;

/** One real `quorate start` process with its arguments, so that it can be restarted. */
export class LocalNode extends SupervisedProcess {
  /** HOST:PORT at which clients reach the node. */
  readonly client: string;
  readonly peer: string;
  /** The addresses on which the process itself listens, without any proxy. */
  readonly addresses: { readonly client: string; readonly peer: string };
  readonly dataDir: string;
  /** The directory with a client's certificates, if the node uses TLS. */
  readonly tls: string | undefined;
  /** The default arguments. */
  readonly args: readonly string[];
  readonly #plan: NodePlan;
  #main: string;
  #nodejs = process.execPath;
  #isReady = false;
  /** With `--tls`: the directory `client` beside the node's own, as `quorate certs` makes it. */
  #clientKeys: string | undefined;

  constructor(plan: NodePlan, group: ProcessGroup) {
    super(plan.id, group);
    this.client = plan.proxy ?? plan.client;
    this.peer = plan.peer;
    this.addresses = { client: plan.client, peer: plan.peer };
    this.dataDir = plan.dataDir;
    this.tls = plan.tls;
    this.args = plan.args;
    this.#plan = plan;
    this.#main = plan.main ?? MAIN;
  }

  /**
   * Runs another program from the next start on, such as another version. `nodejs` is the Node.js executable.
   */
  use(main = MAIN, nodejs = process.execPath): void {
    this.#nodejs = nodejs;
    this.#main = main;
  }

  /** Starts the process without waiting for it. `args` replaces the default arguments. */
  launch(args = this.args): void {
    const { cgroup, env, machine, bootstrapping } = this.#plan;
    const command = [this.#nodejs, ONE_V8_THREAD, this.#main, 'start', ...args];
    const [program = '', ...rest] =
      cgroup === undefined ? command : ['/bin/sh', '-c', ENTER_AND_RUN, cgroup, ...command];
    const keys = args.includes('--tls') ? args[args.lastIndexOf('--tls') + 1] : undefined;
    this.#clientKeys = keys === undefined ? undefined : path.join(keys, '..', 'client');
    machine?.clearCrash();
    this.spawn({ program, args: rest, env: { ...machine?.env, ...env } }, (line) => {
      this.#isReady ||= eventOf(line) === 'ready';
      if (this.#isReady && bootstrapping !== undefined) bootstrapping.isNew = false;
    });
    this.#isReady = false;
  }

  /**
   * Resolves when the node is ready, and rejects at once if the process exits. Also bootstraps the cluster
   * with `init` if none of its nodes has ever been ready.
   */
  async ready(): Promise<void> {
    const ready = this.untilReady(() => this.#isReady);
    const tls = this.#clientKeys === undefined ? undefined : path.join(this.#clientKeys, '..', 'root');
    await (this.#plan.bootstrapping?.isNew === true
      ? initWhile({ client: this.addresses.client, tls }, ready)
      : ready);
  }

  async start(args?: readonly string[]): Promise<void> {
    this.launch(args);
    await this.ready();
  }

  /** Starts the process with additional arguments, only this time. */
  async startWith(args: readonly string[]): Promise<void> {
    await this.start([...this.args, ...args]);
  }

  /** Pass a shorter timeout where others wait for the response of a node that may hang. */
  async status(timeoutMs = STATUS_TIMEOUT_MS): Promise<NodeStatus> {
    return await readStatus({ client: this.addresses.client, tls: this.tls }, timeoutMs);
  }
}

export function startArgs(
  plan: Pick<NodePlan, 'id' | 'client' | 'peer' | 'dataDir'>,
  name: string,
  peers: string,
): string[] {
  const { id, dataDir, client, peer } = plan;
  const flags = { id, data: dataDir, cluster: name, peers, client, peer };
  return Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value]);
}

function eventOf(line: string): string | null {
  try {
    const value = JSON.parse(line);
    return typeof value.event === 'string' ? value.event : null;
  } catch {
    return null;
  }
}
