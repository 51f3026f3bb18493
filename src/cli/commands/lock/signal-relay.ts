/**
 * Handles signals for `quorate lock` and `quorate elect`. While the process waits for the lock, a stop signal
 * cancels the wait. Once the child command runs, signals are relayed to the child.
 */
import { STOP_SIGNALS as COMMON_STOP_SIGNALS } from '../../terminal/hangup.ts';
import type { ChildCommand } from './child-command.ts';

/**
 * Signals that a terminal sends both to this process and to the child command. If there is a terminal, this
 * process does not relay them, because the child would get them twice.
 */
const KEYBOARD_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set(['SIGINT', 'SIGQUIT']);
const STOP_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set([...COMMON_STOP_SIGNALS, 'SIGQUIT']);
/**
 * Signals that are only relayed to the child command. Without a handler, SIGUSR1 would start the Node.js
 * debugger, and SIGUSR2 would terminate this process.
 */
const USER_SIGNALS = ['SIGUSR1', 'SIGUSR2'] as const;
/**
 * Job control signals. A child command in its own Unix session does not receive them, so this process
 * suspends and resumes the child itself. Without that, the child would keep running after Ctrl-Z while its
 * lock expires.
 */
const JOB_CONTROL_SIGNALS = ['SIGTSTP', 'SIGCONT'] as const;

export class SignalRelay implements Disposable {
  readonly #interrupt = new AbortController();
  readonly #hasTerminal: boolean;
  readonly #listened: readonly NodeJS.Signals[];
  #command: ChildCommand | null = null;
  readonly #listener = (signal: NodeJS.Signals): void => {
    const command = this.#command;
    if (signal === 'SIGTSTP') this.#suspendChildAndSelf();
    else if (signal === 'SIGCONT') command?.signalAll(signal);
    else if (command !== null) this.#relay(command, signal);
    else if (STOP_SIGNALS.has(signal)) this.#interrupt.abort();
  };

  constructor(hasTerminal: boolean) {
    this.#hasTerminal = hasTerminal;
    this.#listened = [...STOP_SIGNALS, ...USER_SIGNALS, ...(hasTerminal ? [] : JOB_CONTROL_SIGNALS)];
    for (const signal of this.#listened) process.on(signal, this.#listener);
  }

  get interrupt(): AbortSignal {
    return this.#interrupt.signal;
  }

  relayTo(command: ChildCommand): void {
    this.#command = command;
  }

  #relay(command: ChildCommand, signal: NodeJS.Signals): void {
    if (!STOP_SIGNALS.has(signal)) return command.signalChildOnly(signal);
    if (!this.#hasTerminal || !KEYBOARD_SIGNALS.has(signal)) command.signalAll(signal);
    command.noteStopRequest();
  }

  #suspendChildAndSelf(): void {
    this.#command?.signalAll('SIGSTOP');
    process.kill(process.pid, 'SIGSTOP');
  }

  [Symbol.dispose](): void {
    for (const signal of this.#listened) process.off(signal, this.#listener);
  }
}
