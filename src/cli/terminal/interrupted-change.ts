/**
 * Lets a command that handles no signals itself say, when it is interrupted, that its change may have taken
 * effect.
 */
import { QuorateError } from '../../wire/errors.ts';
import { EXIT } from './exit-codes.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

let onChangeSent: ((hint: string | undefined) => void) | null = null;

/** `hint` tells the operator how to find out the outcome. */
export function markChangeSent(hint: string | undefined): void {
  onChangeSent?.(hint);
}

/**
 * From the first change until the returned function is called, a signal calls `print` and terminates the
 * process.
 */
export function reportInterruptedChange(print: (error: QuorateError) => void): () => void {
  let lastHint: string | undefined;
  const onSignal = (): void => {
    const details = lastHint === undefined ? {} : { hint: lastHint };
    print(new QuorateError('ABORTED', 'interrupted', { outcome: 'unknown', details }));
    process.exit(EXIT.interrupted);
  };
  onChangeSent = (hint) => {
    lastHint = hint;
    for (const signal of SIGNALS) if (process.listenerCount(signal) === 0) process.on(signal, onSignal);
  };
  return () => {
    onChangeSent = null;
    for (const signal of SIGNALS) process.off(signal, onSignal);
  };
}
