/**
 * Avoids a crash at exit after the user has closed the terminal. At exit, Node.js restores the terminal's
 * settings, and aborts if the terminal is gone. Node.js skips that step for closed file descriptors, so this
 * file closes the terminal's descriptors first.
 */
import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';

export function guardAgainstClosedTerminal(): void {
  const terminals = [0, 1, 2].filter((descriptor) => isatty(descriptor));
  process.on('exit', () => {
    for (const terminal of terminals) if (!isatty(terminal)) closeDescriptor(terminal);
  });
}

function closeDescriptor(descriptor: number): void {
  try {
    closeSync(descriptor);
  } catch {
    // The descriptor is already closed.
  }
}
