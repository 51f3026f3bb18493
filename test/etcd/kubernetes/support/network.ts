/**
 * Hosts on one bridge. Each host is a network namespace without a name, which exists as long as one of its
 * processes does. So nothing changes in the network of this machine, and nothing remains after a crash of the
 * test.
 */
import { readlink } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, beforeEach, onTestFailed } from 'vitest';

import { type CommandOptions, run } from '../../../support/engine/command.ts';
import { findProgram } from '../../../support/engine/system-packages.ts';
import { ProcessGroup } from '../../../support/harness/process-group.ts';
import { type Command, SupervisedProcess } from '../../../support/harness/supervised-process.ts';

const SUBNET = '10.77.0';
const TAIL_LINES = 25;

export class Host {
  readonly name: string;
  readonly address: string;
  /** The process that keeps the namespace alive. */
  readonly pid: number;

  constructor(name: string, address: string, pid: number) {
    this.name = name;
    this.address = address;
    this.pid = pid;
  }

  /**
   * Returns a command that runs the program on this host. The program keeps the process id, so signals reach
   * it.
   */
  command(program: string, args: readonly string[]): Command {
    const found = findProgram(program) ?? program;
    return { program: 'nsenter', args: ['--target', String(this.pid), '--net', found, ...args] };
  }

  async run(program: string, args: readonly string[], options?: CommandOptions): Promise<string> {
    const command = this.command(program, args);
    return await run(command.program, command.args, options);
  }

  /** Runs commands of `ip`, such as `route add …`. */
  async ip(...commands: readonly string[]): Promise<void> {
    await this.run('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n` });
  }
}

export class Network {
  /** The host with the bridge. The control plane and the commands of an administrator run on it. */
  readonly hub: Host;
  readonly #group: ProcessGroup;
  readonly #processes: SupervisedProcess[] = [];
  #hosts = 1;

  private constructor(group: ProcessGroup, hub: Host) {
    this.#group = group;
    this.hub = hub;
  }

  static async create(): Promise<Network> {
    const group = await ProcessGroup.create();
    const hub = await createHost(group, 'hub', `${SUBNET}.1`);
    // Without an address of its own, the bridge changes it when a host is added.
    await hub.ip(
      'link add bridge0 address 02:00:00:00:00:01 type bridge',
      `address add ${hub.address}/24 dev bridge0`,
      'link set bridge0 up',
    );
    return new Network(group, hub);
  }

  /** Returns a path in the temporary directory that is removed with the network. */
  path(...parts: readonly string[]): string {
    return path.join(this.#group.dir, ...parts);
  }

  async addHost(name: string): Promise<Host> {
    this.#hosts += 1;
    const host = await createHost(this.#group, name, `${SUBNET}.${this.#hosts}`);
    await this.hub.ip(
      `link add name ${name} type veth peer name eth0 netns ${host.pid}`,
      `link set dev ${name} master bridge0 up`,
    );
    await host.ip(
      `address add ${host.address}/24 dev eth0`,
      'link set eth0 up',
      `route add default via ${this.hub.address}`,
    );
    return host;
  }

  /** Returns a process that is not started yet. It ends with the network, and `tails` includes its log. */
  process(id: string): SupervisedProcess {
    const created = new SupervisedProcess(id, this.#group);
    this.#processes.push(created);
    return created;
  }

  /** Silently drops all packets between the host and the others, until the returned function is called. */
  async partition(host: Host, others: readonly Host[]): Promise<() => Promise<void>> {
    const directions = others.flatMap((other) => [
      { from: host, to: other },
      { from: other, to: host },
    ]);
    const change = async (verb: '--append' | '--delete'): Promise<void> => {
      for (const { from, to } of directions) {
        await to.run('iptables', ['--wait', verb, 'INPUT', '--source', from.address, '--jump', 'DROP']);
      }
    };
    await change('--append');
    return async () => await change('--delete');
  }

  /** Prints the newest lines of all logs. */
  printLogs(): void {
    process.stderr.write(`\n${this.#processes.map((each) => each.tail(TAIL_LINES)).join('\n\n')}\n`);
  }

  async close(): Promise<void> {
    await this.#group.close();
  }
}

/**
 * Gives the tests of a file one network, and returns a function that returns it. The logs are printed if a
 * test fails, or if none has begun because the preparation failed.
 */
export function networkOfFile(): () => Network {
  let network: Network;
  let hasTestBegun = false;
  beforeAll(async () => {
    network = await Network.create();
  });
  beforeEach(() => {
    hasTestBegun = true;
    onTestFailed(() => network.printLogs());
  });
  afterAll(async () => {
    if (!hasTestBegun) network.printLogs();
    await network.close();
  });
  return () => network;
}

/** Turns `{ a: 1 }` into `--a=1`. */
export function flags(values: Readonly<Record<string, string | number | boolean>>): string[] {
  return Object.entries(values).map(([name, value]) => `--${name}=${value}`);
}

async function createHost(group: ProcessGroup, name: string, address: string): Promise<Host> {
  const keeper = new SupervisedProcess(name, group);
  keeper.spawn({ program: 'unshare', args: ['--net', 'sleep', 'infinity'] });
  // Until `unshare` has made its call, `nsenter` would enter the network of this machine.
  const own = await readlink('/proc/self/ns/net');
  await keeper.untilReady(async () => (await readlink(`/proc/${keeper.pid}/ns/net`)) !== own);
  const host = new Host(name, address, keeper.pid);
  await host.ip('link set lo up');
  return host;
}
