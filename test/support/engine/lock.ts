import { connect, createServer, type Socket } from 'node:net';

import { EngineMissing } from './missing.ts';

/** Just below the ports of test clusters (test/support/harness/free-ports.ts). */
const PORT = 19_999;
const HOST = '127.0.0.1';
/** The holder sends this to a waiting run. It tells the holder from another program on the port. */
const GREETING = 'quorate-engine\n';
/** The holder only supervises the tests, so it answers long before this on a busy machine, too. */
const GREETING_TIMEOUT_MS = 10_000;

/**
 * Allows one run at a time on a machine, so everything with our label was left by an earlier run. The lock is
 * a listening port: every user can take it, and the system releases it when its holder ends.
 * Returns a function that releases the lock.
 */
export async function holdLock(print: (line: string) => void): Promise<() => void> {
  for (;;) {
    const release = await tryLock();
    if (release !== null) return release;
    await untilReleased(print);
  }
}

/** Returns a function that releases the lock, or null if the port is taken. */
function tryLock(): Promise<(() => void) | null> {
  const waiting: Socket[] = [];
  const server = createServer((socket) => {
    waiting.push(socket);
    socket.on('error', () => {}).write(GREETING);
  });
  const release = () => {
    server.close();
    for (const socket of waiting) socket.destroy();
  };
  return new Promise((resolve, reject) => {
    server.once('error', (error) => {
      if ('code' in error && error.code === 'EADDRINUSE') resolve(null);
      else reject(new EngineMissing(`The container tests cannot take their lock: ${error.message}.`));
    });
    server.listen(PORT, HOST, () => resolve(release));
  });
}

function untilReleased(print: (line: string) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(PORT, HOST).setTimeout(GREETING_TIMEOUT_MS);
    const rejectAsLocked = () => {
      reject(
        new EngineMissing(
          `The container tests use port ${PORT} as a lock. Stop the process that is using it.`,
        ),
      );
      socket.destroy();
    };
    socket.once('timeout', rejectAsLocked).once('data', (data) => {
      if (String(data) !== GREETING) return rejectAsLocked();
      socket.setTimeout(0);
      print('waiting for another run on this host to finish');
    });
    // An error means that the holder has ended, and 'close' follows.
    socket.on('error', () => {}).once('close', () => resolve());
  });
}
