/** A new user who follows a page in a clone of the repository, with terminals and an editor. */
import { copyFile, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { expect, onTestFinished } from 'vitest';

import { DEFAULT_CLIENT_PORT } from '../../../src/wire/defaults.ts';
import { DEFAULT_ENDPOINTS } from '../../../src/wire/names/endpoints.ts';
import { freeDemoPort } from '../../support/demo.ts';
import { ROOT, readText } from '../../tidy/repository.ts';
import { RunningCommand } from '../cli/cli-process.ts';

const TERMINAL = path.join(import.meta.dirname, '../cli/terminal.ts');
const PROMPT = 'quorate> ';
const ESC = '\u001B';
const ERASED_PROGRESS = new RegExp(String.raw`${ESC}\[1G[^${ESC}\n]*${ESC}\[0K`, 'gu');

/** Hands out the code blocks of a page in their written order, so that a test cannot skip or reorder any. */
export class CodeBlocks {
  readonly remaining: string[];

  constructor(page: string) {
    this.remaining = [...readText(page).matchAll(/```\w*\n(.*?)\n```/gsu)].map(([, code = '']) => code);
  }

  /** Returns the lines of the next block. */
  next(): readonly string[] {
    const block = this.remaining.shift();
    if (block === undefined) throw new Error('the page has no more code blocks');
    return block.split('\n');
  }
}

/**
 * The clone shares the build and the dependencies of this repository. It differs from a user's only in its
 * ports, because the developer may have a demo running.
 */
export class Reader {
  readonly #dir: string;
  readonly port: number;

  private constructor(dir: string, port: number) {
    this.#dir = dir;
    this.port = port;
  }

  static async inNewClone(): Promise<Reader> {
    const dir = await mkdtemp(path.join(tmpdir(), 'quorate-reader-'));
    onTestFinished(() => rm(dir, { recursive: true, force: true, maxRetries: 10 }));
    await copyFile(path.join(ROOT, 'package.json'), path.join(dir, 'package.json'));
    await mkdir(path.join(dir, 'examples'));
    for (const name of ['dist', 'scripts']) await symlink(path.join(ROOT, name), path.join(dir, name));
    return new Reader(dir, await freeDemoPort(5));
  }

  async save(file: string, lines: readonly string[]): Promise<void> {
    await writeFile(path.join(this.#dir, file), this.#withOwnPorts(lines.join('\n')));
  }

  /** Starts a command line in a new terminal. npm is offline with an empty cache, so a download fails. */
  start(line: string): RunningCommand {
    const env = {
      TERMINAL_COMMAND: `cd '${this.#dir}' && exec ${line}`,
      NO_COLOR: '1',
      npm_config_cache: path.join(this.#dir, 'npm-cache'),
      npm_config_offline: 'true',
      npm_config_progress: 'false',
      npm_config_update_notifier: 'false',
      QUORATE_ENDPOINTS: this.#withOwnPorts(DEFAULT_ENDPOINTS),
    };
    const terminal = new RunningCommand([], env, TERMINAL);
    onTestFinished(async () => {
      terminal.signal('SIGTERM');
      await terminal.ended;
    });
    return terminal;
  }

  /** Runs a command line that must succeed, and returns what the terminal shows. */
  async run(line: string): Promise<string> {
    const { code, out } = await this.start(line).ended;
    expect(code, `${line}\n${out}`).toBe(0);
    return plainText(out);
  }

  /** Runs a form of `npm start` or `quorate demo`, and waits for the prompt. */
  async startDemo(line: string): Promise<DemoShell> {
    const command = line.replace(/ *#.*/u, '');
    const terminal = this.start(`${command}${command === 'npm start' ? ' --' : ''} --port ${this.port}`);
    const [, consoleUrl = ''] = await terminal.waitForStdout(/console +(http\S+).*quorate> /su);
    return {
      consoleUrl,
      async type(input) {
        const offset = terminal.out.length;
        await terminal.writeInput(Buffer.from(`${input}\r`));
        const afterEcho = new RegExp(`^.{${offset}}.*?\\n(.*)${PROMPT}`, 'su');
        const [, output = ''] = await terminal.waitForStdout(afterEcho);
        expect(output, input).not.toContain('error[');
        return plainText(output);
      },
      async exit() {
        await terminal.writeInput(Buffer.from('exit\r'));
        expect(await terminal.ended).toMatchObject({ code: 0 });
      },
    };
  }

  #withOwnPorts(text: string): string {
    return text.replaceAll(/(?<=:)74\d0/gu, (port) => String(Number(port) - DEFAULT_CLIENT_PORT + this.port));
  }
}

export interface DemoShell {
  readonly consoleUrl: string;
  /** Types a command that must succeed, and returns its output. */
  type(input: string): Promise<string>;
  exit(): Promise<void>;
}

function plainText(output: string): string {
  // On a busy machine, any command may show its progress for a moment.
  const withoutProgress = output.replaceAll(ERASED_PROGRESS, '');
  return stripVTControlCharacters(withoutProgress).replaceAll('\r', '').trim();
}
