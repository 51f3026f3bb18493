/** Runs the commands of docs/operate/kubernetes.md as an administrator would. */
import { copyFile, mkdir, readFile, symlink } from 'node:fs/promises';
import path from 'node:path';

import { expect } from 'vitest';

import { MAIN } from '../../../support/harness/local-node.mjs';
import type { SupervisedProcess } from '../../../support/harness/supervised-process.mjs';
import { waitFor } from '../../../support/harness/wait-for.mjs';
import { HELM, provideFromConda } from '../../../support/programs/conda-programs.mjs';
import { type ControlPlane, PATIENCE_MS, programOf } from './control-plane.ts';
import type { Network } from './network.ts';

const ROOT = path.resolve(import.meta.dirname, '../../../..');
const STEP = /```sh\n\s*(.*?)\s*```(?:\s+It prints `(.*?)`)?/gsu;

export class Runbook {
  readonly #network: Network;
  readonly #plane: ControlPlane;

  private constructor(network: Network, plane: ControlPlane) {
    this.#network = network;
    this.#plane = plane;
  }

  /** Creates the administrator's home directory. */
  static async create(network: Network, plane: ControlPlane): Promise<Runbook> {
    await mkdir(network.path('admin/bin'), { recursive: true });
    await copyFile(plane.kubeconfig, network.path('admin/kubeconfig'));
    await symlink(path.join(ROOT, 'cluster'), network.path('admin/cluster'));
    await symlink(MAIN, network.path('admin/bin/quorate'));
    await symlink(programOf('kubectl'), network.path('admin/bin/kubectl'));
    await symlink(path.join(await provideFromConda(HELM), 'helm'), network.path('admin/bin/helm'));
    return new Runbook(network, plane);
  }

  /** Returns the standard output of a script. Rejects if any of its commands fails. */
  async shell(script: string): Promise<string> {
    const cwd = this.#network.path('admin');
    const env = { HOME: cwd, KUBECONFIG: `${cwd}/kubeconfig`, PATH: `${cwd}/bin:${process.env['PATH']}` };
    const options = { cwd, env, timeoutMs: 2 * PATIENCE_MS };
    return await this.#network.hub.run('bash', ['--norc', '-eo', 'pipefail', '-c', script], options);
  }

  /** Runs a section's steps `first` to `last`, counted from 1, and checks the output that the page promises. */
  async follow(heading: string, first = 1, last?: number): Promise<void> {
    const page = await readFile(path.join(ROOT, 'docs/operate/kubernetes.md'), 'utf8');
    const section = page.split('\n## ').find((text) => text.startsWith(`${heading}\n`)) ?? '';
    const steps = [...section.matchAll(STEP)].slice(first - 1, last);
    expect(steps).not.toEqual([]);
    const terminal = this.#network.process('kubectl port-forward');
    try {
      for (const [, command = '', output = ''] of steps) {
        if (command.startsWith('kubectl port-forward')) await this.#forward(terminal, command, output);
        else expect(await this.shell(command), command).toContain(output);
      }
    } finally {
      if (terminal.alive) await terminal.stop();
    }
  }

  async #forward(terminal: SupervisedProcess, command: string, output: string): Promise<void> {
    // kubectl exits when a connection is refused, as it is while the node starts.
    const started = `--for=jsonpath='{.status.containerStatuses[0].started}'=true`;
    await waitFor('quorate-0', () => this.shell(`kubectl wait pod/quorate-0 ${started}`), PATIENCE_MS);
    terminal.spawn(this.#plane.kubectlCommand('--namespace=store', ...command.split(' ').slice(1)));
    await terminal.untilReady(() => terminal.log.some((line) => line.includes(output)));
  }
}
