/**
 * Avoids a crash at exit after the terminal was closed. Node.js resets the terminal at exit and aborts if that fails,
 * so a node that stopped normally would seem to have crashed. Node.js skips closed descriptors, so this closes them.
 */
import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';

export function outliveTerminal(): void {
  const terminals = [0, 1, 2].filter((descriptor) => isatty(descriptor));
  process.on('exit', () => {
    for (const terminal of terminals) if (!isatty(terminal)) close(terminal);
  });
}

function close(descriptor: number): void {
  try {
    closeSync(descriptor);
  } catch {
    // The descriptor is already closed.
  }
}
