import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { get } from 'node:https';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';

import { waitFor } from './wait-for.mjs';

/** The nodes share one machine, so each gets one background thread of V8, as in src/cli/demo/node-process.ts. */
const ONE_V8_THREAD = '--v8-pool-size=1';

/**
 * @typedef {{ code: number | null, signal: NodeJS.Signals | null }} Exit
 * @typedef {object} NodePlan
 * @property {string} id
 * @property {string} client
 * @property {string} peer
 * @property {string} dataDir
 * @property {readonly string[]} args
 * @property {string | undefined} [main] another program than the `quorate` of this tree
 * @property {Readonly<Record<string, string>>} [env] more variables
 * @property {string | undefined} [cgroup] the folder of the control group that it runs in; that of this process unless given
 * @property {string | undefined} [tls] it speaks TLS, and this folder has a client's certificates
 */

/**
 * The fields of `/v1/status` that scripts and tests use.
 * @typedef {object} Status
 * @property {string} id
 * @property {string | null} level the feature level of the cluster
 * @property {'starting' | 'recovering' | 'serving' | 'stopping'} phase
 * @property {string} waitingFor
 * @property {'follower' | 'preCandidate' | 'candidate' | 'leader'} role
 * @property {number} term
 * @property {string | null} leader
 * @property {string | null} clusterId
 * @property {number} commitIndex
 * @property {number} appliedIndex
 * @property {number} logBaseIndex
 * @property {number} lastIndex
 * @property {number} snapshotIndex
 * @property {number} revision
 * @property {number} keyCount
 * @property {string} digest
 * @property {number | null} freeBytes
 * @property {readonly string[]} shortOfSpace
 * @property {boolean} refusesGrowth
 * @property {{ budgetBytes: number, memoryBytes: number, coldBytes: number }} values
 * @property {readonly { id: string, peer: string, linked: boolean }[]} members
 * @property {readonly string[]} settingsDiffer
 * @property {readonly string[]} contested
 * @property {number} uptimeMs of its process
 * @property {number | null} backupMsAgo
 */

/** The process must be in the control group before it starts, because Node chooses its memory limits then. */
const ENTER_AND_RUN = 'echo $$ > "$0/cgroup.procs" && exec "$@"';

const MAIN = fileURLToPath(new URL('../../dist/bin/quorate.js', import.meta.url));
const LOG_LINES_MAX = 4_000;
/** Not a guarantee, only a timeout. A start can be slow on a busy machine. */
const START_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 15_000;
/** On a machine with thirty other processes, a node under load needed more than a second to answer. */
const STATUS_TIMEOUT_MS = 10_000;

/** One real `quorate start` process with its arguments, so that it can be restarted. */
export class LocalNode {
  /** @readonly */ id;
  /** @readonly */ client;
  /** @readonly */ peer;
  /** @readonly */ dataDir;
  /** Standard output and standard error of all starts. The newest line is last. @type {string[]} */
  log = [];
  #args;
  #main;
  #env;
  #cgroup;
  #tls;
  #leftovers;
  /** @type {import('node:child_process').ChildProcess | null} */
  #child = null;
  /** @type {Promise<Exit>} */
  #exit = Promise.resolve({ code: null, signal: null });
  #paused = false;
  /** @type {Set<string>} */
  #events = new Set();

  /** @param {NodePlan} plan @param {import('./leftovers.mjs').Leftovers} leftovers */
  constructor(plan, leftovers) {
    this.id = plan.id;
    this.client = plan.client;
    this.peer = plan.peer;
    this.dataDir = plan.dataDir;
    this.#args = plan.args;
    this.#main = plan.main ?? MAIN;
    this.#env = plan.env ?? {};
    this.#cgroup = plan.cgroup;
    this.#tls = plan.tls;
    this.#leftovers = leftovers;
  }

  /** Runs another program from the next start on, such as another version. @param {string} [main] that of this tree by default */
  use(main = MAIN) {
    this.#main = main;
  }

  get alive() {
    return this.#child !== null;
  }

  get paused() {
    return this.#paused;
  }

  /** The default arguments. */
  get args() {
    return this.#args;
  }

  get pid() {
    if (this.#child?.pid === undefined) throw new Error(`${this.id} is not running`);
    return this.#child.pid;
  }

  /** How the process ended. Waits while it is running. */
  get exit() {
    return this.#exit;
  }

  /** Starts the process without waiting for it. @param {readonly string[]} [args] instead of those it was made with */
  launch(args = this.#args) {
    if (this.#child !== null) throw new Error(`${this.id} is already running`);
    const command = [process.execPath, ONE_V8_THREAD, this.#main, 'start', ...args];
    const [program = '', ...rest] =
      this.#cgroup === undefined ? command : ['/bin/sh', '-c', ENTER_AND_RUN, this.#cgroup, ...command];
    const child = spawn(program, rest, {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...this.#env },
    });
    this.#child = child;
    this.#events.clear();
    this.#note(`-- launched as pid ${child.pid}`);
    this.#leftovers.born(child.pid);
    createInterface({ input: child.stdout }).on('line', (line) => {
      this.#note(line);
      const event = eventOf(line);
      if (event !== null) this.#events.add(event);
    });
    createInterface({ input: child.stderr }).on('line', (line) => this.#note(line));
    this.#exit = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        this.#leftovers.gone(child.pid);
        this.#note(`-- ended: code ${code}, signal ${signal}`);
        this.#child = null;
        this.#paused = false;
        resolve({ code, signal });
      });
    });
  }

  /** Resolves when the node is ready. Rejects at once if the process ends. */
  async ready() {
    await waitFor(
      `${this.id} ready`,
      () => (this.#events.has('ready') || this.#child === null ? true : undefined),
      START_TIMEOUT_MS,
    ).catch((/** @type {Error} */ error) => {
      throw new Error(`${error.message}:\n${this.tail()}`, { cause: error });
    });
    if (this.#child === null) throw new Error(`${this.id} ended before it was ready:\n${this.tail()}`);
  }

  /** @param {readonly string[]} [args] */
  async start(args) {
    this.launch(args);
    await this.ready();
  }

  /** Kills the process without a graceful stop, so unsynced data is lost. */
  async kill9() {
    this.#signal('SIGKILL');
    return await this.#exit;
  }

  /** Pauses the process. Its sockets stay open, so the machine seems to be available, but the node does not answer. */
  pause() {
    this.#signal('SIGSTOP');
    this.#paused = true;
  }

  resume() {
    this.#signal('SIGCONT');
    this.#paused = false;
  }

  /** Stops the node gracefully with SIGTERM, and returns how it ended. After a timeout, kills it and rejects. */
  async stop() {
    this.#signal('SIGTERM');
    try {
      await waitFor(`${this.id} stopped`, () => (this.#child === null ? true : undefined), STOP_TIMEOUT_MS);
    } catch (error) {
      await this.kill9();
      throw error;
    }
    return await this.#exit;
  }

  /** @param {number} [timeoutMs] less where others wait for the answer of a node that may hang @returns {Promise<Status>} */
  async status(timeoutMs = STATUS_TIMEOUT_MS) {
    const signal = AbortSignal.timeout(timeoutMs);
    const { code, body } = await (this.#tls === undefined
      ? plainly(`http://${this.client}/v1/status`, signal)
      : securely(`https://${this.client}/v1/status`, signal, this.#tls));
    if (code !== 200) throw new Error(`${this.id}: /v1/status answers ${code}`);
    const status = JSON.parse(body);
    if (!isStatus(status)) throw new Error(`${this.id}: /v1/status is not a status`);
    return status;
  }

  /** The newest lines of the log. */
  tail(lines = 60) {
    return this.log
      .slice(-lines)
      .map((line) => `  ${this.id} │ ${line}`)
      .join('\n');
  }

  /** @param {NodeJS.Signals} signal */
  #signal(signal) {
    if (this.#child === null) throw new Error(`${this.id} is not running`);
    this.#note(`-- ${signal}`);
    this.#child.kill(signal);
  }

  /** @param {string} line */
  #note(line) {
    this.log.push(line);
    if (this.log.length > LOG_LINES_MAX) this.log.splice(0, LOG_LINES_MAX / 2);
  }
}

/** @param {string} url @param {AbortSignal} signal */
async function plainly(url, signal) {
  const response = await fetch(url, { signal });
  return { code: response.status, body: await response.text() };
}

/** @param {string} url @param {AbortSignal} signal @param {string} folder */
async function securely(url, signal, folder) {
  const [ca, cert, key] = await Promise.all(
    ['ca.crt', 'tls.crt', 'tls.key'].map((name) => readFile(path.join(folder, name), 'utf8')),
  );
  /** @type {import('node:http').IncomingMessage} */
  const response = await new Promise((resolve, reject) => {
    get(url, { signal, ca, cert, key, agent: false }, resolve).on('error', reject);
  });
  return { code: response.statusCode, body: await text(response) };
}

/** @param {string} line @returns {string | null} */
function eventOf(line) {
  try {
    const value = JSON.parse(line);
    return typeof value.event === 'string' ? value.event : null;
  } catch {
    return null;
  }
}

/** @param {unknown} value @returns {value is Status} */
function isStatus(value) {
  return (
    typeof value === 'object' && value !== null && 'role' in value && 'term' in value && 'digest' in value
  );
}
