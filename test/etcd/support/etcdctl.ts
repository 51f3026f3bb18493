import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';

import type { LocalNode } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

/** The arguments to reach these nodes. */
export function endpointsFor(nodes: readonly LocalNode[]): string {
  return `--endpoints=${nodes.map(({ client }) => client).join(',')}`;
}

/**
 * Returns what `etcdctl` prints. Rejects if it fails. Without `nodes`, the arguments must name the endpoints.
 */
export async function etcdctl(nodes: readonly LocalNode[], ...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(
    'etcdctl',
    [...(nodes.length === 0 ? [] : [endpointsFor(nodes)]), ...args],
    {
      env: ENVIRONMENT,
    },
  );
  return stdout;
}

const ENVIRONMENT = { ...process.env, ETCDCTL_API: '3' };

/** An `etcdctl` that runs until it is disposed of. */
export class RunningEtcdctl implements Disposable {
  readonly #child: ChildProcess;
  output = '';

  constructor(nodes: readonly LocalNode[], ...args: readonly string[]) {
    const child = spawn('etcdctl', [endpointsFor(nodes), ...args], { env: ENVIRONMENT });
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.output += text;
      });
    }
    this.#child = child;
  }

  /** Waits until it has printed exactly this. */
  async waitForOutput(text: string): Promise<void> {
    await waitFor(JSON.stringify(text), () => {
      if (this.output === text) return true;
      throw new Error(`it has printed ${JSON.stringify(this.output)}`);
    });
  }

  interrupt(): void {
    this.#child.kill('SIGINT');
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}
