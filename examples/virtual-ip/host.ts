import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';

export interface HostOptions {
  readonly address: string;
  /** The shell commands that the host runs at each start. */
  readonly script: string;
  readonly env: Readonly<Record<string, string>>;
  readonly onLine: (line: string) => void;
}

export const BRIDGE = 'switch';
/**
 * The shell is the first process of the host. It exits when its input closes, and the kernel then kills all
 * others.
 */
const NAMESPACES = ['--net', '--uts', '--pid', '--mount-proc', '--kill-child', 'sh', '-s'];

/**
 * A machine made of Linux namespaces, with its own network, name and processes, and a cable to the bridge.
 */
export class Host {
  readonly name: string;
  readonly #options: HostOptions;
  #child: ChildProcess | null = null;
  /** Each start uses a new cable, because the kernel removes the last one in the background. */
  #starts = 0;

  constructor(name: string, options: HostOptions) {
    this.name = name;
    this.#options = options;
  }

  get isOn(): boolean {
    return this.#child !== null;
  }

  get #cable(): string {
    return `${this.name}-${this.#starts}`;
  }

  async powerOn(): Promise<void> {
    const { address, script, env, onLine } = this.#options;
    const child = spawn('unshare', NAMESPACES, { env: { ...process.env, ...env }, detached: true });
    const lines = createInterface({ input: child.stdout });
    child.stdin.write('exec 2>&1; echo the namespaces exist\n');
    await once(lines, 'line');
    lines.on('line', onLine);
    this.#child = child;
    this.#starts += 1;
    ip(`link add ${this.#cable} type veth peer name eth0 netns ${child.pid}`);
    ip(`link set ${this.#cable} master ${BRIDGE} up`);
    child.stdin.write(`hostname ${this.name}; ip address add ${address} dev eth0; ip link set eth0 up\n`);
    child.stdin.write(`${script}\n`);
  }

  async powerOff(): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    this.setCable('down');
    child.stdin?.end();
    await once(child, 'exit');
    this.#child = null;
  }

  setCable(state: 'up' | 'down'): void {
    ip(`link set ${this.#cable} ${state}`);
  }

  /** Asks the kernel, so the result is correct for a host that is isolated or frozen, too. */
  has(address: string): boolean {
    return this.#child !== null && readProc(`${this.#child.pid}/net/fib_trie`).includes(`|-- ${address}\n`);
  }

  /** Signals the programs of this host, or only those that have `argument` on their command line. */
  signal(signal: NodeJS.Signals, argument?: string): void {
    const [shell] = childrenOf(this.#child?.pid);
    for (const pid of descendantsOf(shell)) {
      if (argument !== undefined && !readProc(`${pid}/cmdline`).split('\0').includes(argument)) continue;
      try {
        process.kill(pid, signal);
      } catch {
        // The process has ended meanwhile.
      }
    }
  }
}

export function ip(words: string): void {
  execFileSync('ip', words.split(' '));
}

function descendantsOf(pid: number | undefined): readonly number[] {
  return childrenOf(pid).flatMap((child) => [child, ...descendantsOf(child)]);
}

function childrenOf(pid: number | undefined) {
  return readProc(`${pid}/task/${pid}/children`).split(' ').filter(Boolean).map(Number);
}

/** Returns no text if the process has ended. */
function readProc(file: string) {
  try {
    return readFileSync(`/proc/${file}`, 'utf8');
  } catch {
    return '';
  }
}
