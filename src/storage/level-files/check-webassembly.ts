import { errorWithHint } from '../../wire/errors.ts';

/** Throws CONFIG_INVALID if this process lacks WebAssembly, in which the Snappy decompressor is written. */
export function checkWebAssembly(): void {
  if (Reflect.get(globalThis, 'WebAssembly') !== undefined) return;
  const message = 'Quorate needs WebAssembly to read a data directory, but it is disabled in this process';
  const hint = 'run Node.js without --jitless and --lite-mode; check NODE_OPTIONS too';
  throw errorWithHint('CONFIG_INVALID', message, hint);
}
