/**
 * Lets a command that handles no signals itself say, when it is interrupted, how far it got, and that its
 * change may have taken effect.
 */
import { QuorateError } from '../../wire/errors.ts';
import { EXIT } from './exit-codes.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

interface SentChange {
  readonly hint: string | undefined;
}

let handleSignals: ((change?: SentChange) => void) | null = null;

/** `hint` tells the operator how to find out the outcome. */
export function markChangeSent(hint: string | undefined): void {
  handleSignals?.({ hint });
}

/** From now on, a signal must not end the process before the progress is erased. */
export function markProgressShown(): void {
  handleSignals?.();
}

/**
 * From the first change or progress until the returned function is called, a signal calls `print` and
 * terminates the process.
 */
export function reportInterruptedChange(print: (error: QuorateError) => void): () => void {
  let lastChange: SentChange | undefined;
  const onSignal = (signal: NodeJS.Signals): void => {
    // The command has since begun to handle signals itself.
    if (process.listenerCount(signal) > 1) return;
    const details = lastChange?.hint === undefined ? {} : { hint: lastChange.hint };
    const outcome = lastChange === undefined ? 'not-applied' : 'unknown';
    print(new QuorateError('ABORTED', 'interrupted', { outcome, details }));
    process.exit(EXIT.interrupted);
  };
  handleSignals = (change) => {
    lastChange = change ?? lastChange;
    for (const signal of SIGNALS) if (process.listenerCount(signal) === 0) process.on(signal, onSignal);
  };
  return () => {
    handleSignals = null;
    for (const signal of SIGNALS) process.off(signal, onSignal);
  };
}
