/** Runs the commands of docs/operate/kubernetes.md as an administrator would. */
import { copyFile, cp, mkdir, readFile, symlink } from 'node:fs/promises';
import path from 'node:path';
import { expect } from 'vitest';

import { linesOf } from '../../../support/engine/command.ts';
import { MAIN } from '../../../support/harness/local-node.ts';
import type { SupervisedProcess } from '../../../support/harness/supervised-process.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { HELM, provideFromConda } from '../../../support/programs/conda-programs.ts';
import { type ControlPlane, programOf, WAIT_TIMEOUT_MS } from './control-plane.ts';
import type { Network } from './network.ts';

const ROOT = path.resolve(import.meta.dirname, '../../../..');
const FORWARD = 'Forward the client port';
/** Matches a link to that section, or a code block with the output that it promises. */
const STEP = /\[Forward the client port\]|```sh\n\s*(.*?)\s*```(?:\s+It prints `(.*?)`)?/gsu;

interface Step {
  readonly command: string;
  /** A text that the command must print. */
  readonly output: string;
}

/** Selects the steps `first` to `last` of a section, counted from 1. The default is all of them. */
interface Selection {
  readonly first?: number;
  readonly last?: number;
  /** A text that the administrator changes in each block, and its replacement. */
  readonly replace?: readonly [string | RegExp, string];
  /** Runs the backup pod's commands through a forwarded port, as the guide says to do if that pod is down. */
  readonly withoutBackupPod?: boolean;
}

export class Runbook {
  readonly #network: Network;

  private constructor(network: Network) {
    this.#network = network;
  }

  /** Creates the administrator's home directory. */
  static async create(network: Network, plane: ControlPlane): Promise<Runbook> {
    await mkdir(network.path('admin/bin'), { recursive: true });
    await copyFile(plane.kubeconfig, network.path('admin/kubeconfig'));
    await cp(path.join(ROOT, 'cluster'), network.path('admin/cluster'), { recursive: true });
    await symlink(MAIN, network.path('admin/bin/quorate'));
    await symlink(programOf('kubectl'), network.path('admin/bin/kubectl'));
    await symlink(path.join(await provideFromConda(HELM), 'helm'), network.path('admin/bin/helm'));
    return new Runbook(network);
  }

  /** Returns the standard output of a script. Rejects if any of its commands fails. */
  async shell(script: string): Promise<string> {
    const options = { ...this.#session(), timeoutMs: 2 * WAIT_TIMEOUT_MS };
    return await this.#network.hub.run('bash', ['--norc', '-eo', 'pipefail', '-c', script], options);
  }

  /** Runs the steps of a section, checks the output that the page promises, and returns the output. */
  async follow(heading: string, selection: Selection = {}): Promise<string> {
    return await this.run(await readSteps(heading, selection));
  }

  /** Like `follow`, for any steps. A port-forward runs in a second terminal until the last step has ended. */
  async run(steps: readonly Step[]): Promise<string> {
    const terminal = this.#network.process('kubectl port-forward');
    let printed = '';
    try {
      for (const step of steps) {
        if (isPortForward(step)) {
          await this.#forward(terminal, step);
          continue;
        }
        const output = await this.shell(step.command);
        expect(output, step.command).toContain(step.output);
        printed += output;
      }
    } finally {
      if (terminal.alive) await terminal.stop();
    }
    return printed;
  }

  /**
   * Pastes the steps as into an interactive shell, which continues after a failure. Returns both output
   * streams. A port-forward runs in a second terminal.
   */
  async paste(heading: string, selection: Selection = {}): Promise<string> {
    const steps = await readSteps(heading, selection);
    const commands = steps.filter((step) => !isPortForward(step)).map(({ command }) => command);
    const script = ['set +e +o pipefail', 'exec 2>&1', ...commands, 'true'].join('\n');
    return await this.run([...steps.filter(isPortForward), { command: script, output: '' }]);
  }

  #session(): { readonly cwd: string; readonly env: Record<string, string> } {
    const cwd = this.#network.path('admin');
    const env = { HOME: cwd, KUBECONFIG: `${cwd}/kubeconfig`, PATH: `${cwd}/bin:${process.env['PATH']}` };
    return { cwd, env };
  }

  async #forward(terminal: SupervisedProcess, { command, output }: Step): Promise<void> {
    // The shell prints the commands, so that this also works if xargs starts several.
    const forwards = linesOf(await this.shell(command.replace('kubectl', 'echo kubectl')));
    // kubectl exits when a connection is refused, as it is while the node starts.
    const started = `--for=jsonpath='{.status.containerStatuses[0].started}'=true`;
    for (const forward of forwards) {
      const wait = forward.replace(/port-forward (\S+).*/u, `wait pod/$1 ${started}`);
      await waitFor(wait, () => this.shell(wait), WAIT_TIMEOUT_MS);
    }
    // Like a terminal, `timeout` passes a signal on to all processes of the command.
    const shell = this.#network.hub.command('timeout', ['1h', 'bash', '--norc', '-c', command]);
    terminal.spawn({ ...shell, ...this.#session() });
    const countReady = (): number =>
      terminal.log.filter((line) => line.includes(output) && line.includes('127.0.0.1')).length;
    await terminal.untilReady(() => countReady() === forwards.length);
  }
}

function isPortForward({ command }: Step): boolean {
  return command.includes(' port-forward ');
}

async function readSteps(heading: string, selection: Selection): Promise<readonly Step[]> {
  const { first = 1, last, replace, withoutBackupPod = false } = selection;
  const page = await readFile(path.join(ROOT, 'docs/operate/kubernetes.md'), 'utf8');
  const section = page.split('\n## ').find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const blocks = [...section.matchAll(STEP)].slice(first - 1, last);
  expect(blocks).not.toEqual([]);
  const steps: Step[] = [];
  for (const [, command, output = ''] of blocks) {
    if (command === undefined) steps.push(...(await readSteps(FORWARD, {})));
    else steps.push({ command: replace === undefined ? command : command.replace(...replace), output });
  }
  return withoutBackupPod ? [...(await readSteps(FORWARD, {})), ...steps.map(toWorkstationStep)] : steps;
}

function toWorkstationStep({ command, output }: Step): Step {
  const inBackupPod = /kubectl exec deployment\/quorate-backup -- ([^&\n]*)/gu;
  return {
    command: command.replaceAll(inBackupPod, '$1 --endpoints localhost:7400 --tls certs/root '),
    output,
  };
}
