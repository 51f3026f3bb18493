/**
 * Handles signals for `quorate lock` and `quorate elect`. While the process waits for the lock, a stop signal cancels
 * the wait. Once the child command runs, signals are relayed to the child.
 */
import type { HeldCommand } from './held-command.ts';

/**
 * Signals that a terminal sends both to this process and to the child command. If there is a terminal, this process
 * does not relay them, because the child would get them twice.
 */
const FROM_KEYBOARD: ReadonlySet<NodeJS.Signals> = new Set(['SIGINT', 'SIGQUIT']);
const ENDING: ReadonlySet<NodeJS.Signals> = new Set(['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']);
/**
 * Signals that are only relayed to the child command. Without a handler, SIGUSR1 would start the Node.js debugger, and
 * SIGUSR2 would terminate this process.
 */
const OF_THE_COMMAND = ['SIGUSR1', 'SIGUSR2'] as const;
/**
 * Job control signals. A child command in its own Unix session does not receive them, so this process suspends and
 * resumes the child itself. Without that, the child would keep running after Ctrl-Z while its lock expires.
 */
const PAUSING = ['SIGTSTP', 'SIGCONT'] as const;

export class Signals implements Disposable {
  readonly #interrupt = new AbortController();
  readonly #hasTerminal: boolean;
  readonly #listened: readonly NodeJS.Signals[];
  #command: HeldCommand | null = null;
  readonly #listener = (signal: NodeJS.Signals): void => {
    const command = this.#command;
    if (signal === 'SIGTSTP') this.#pause();
    else if (signal === 'SIGCONT') command?.signalAll(signal);
    else if (command !== null) this.#relay(command, signal);
    else if (ENDING.has(signal)) this.#interrupt.abort();
  };

  constructor(hasTerminal: boolean) {
    this.#hasTerminal = hasTerminal;
    this.#listened = [...ENDING, ...OF_THE_COMMAND, ...(hasTerminal ? [] : PAUSING)];
    for (const signal of this.#listened) process.on(signal, this.#listener);
  }

  get interrupt(): AbortSignal {
    return this.#interrupt.signal;
  }

  relayTo(command: HeldCommand): void {
    this.#command = command;
  }

  #relay(command: HeldCommand, signal: NodeJS.Signals): void {
    if (!ENDING.has(signal)) return command.signal(signal);
    if (!this.#hasTerminal || !FROM_KEYBOARD.has(signal)) command.signalAll(signal);
    command.stopRequested();
  }

  #pause(): void {
    this.#command?.signalAll('SIGSTOP');
    process.kill(process.pid, 'SIGSTOP');
  }

  [Symbol.dispose](): void {
    for (const signal of this.#listened) process.off(signal, this.#listener);
  }
}
