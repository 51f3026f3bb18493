// Loaded into the node (NODE_OPTIONS --import). On SIGUSR2, keeps the event loop busy for the time that the
// file contains.
import { readFileSync } from 'node:fs';

process.on('SIGUSR2', () => {
  const busyMs = Number(readFileSync(process.env['QUORATE_TEST_BUSY'] ?? '', 'utf8'));
  const until = performance.now() + busyMs;
  while (performance.now() < until);
});
