import { Level } from 'level';

/**
 * Sequential synced puts in the measuring process: the lower bound for a durable write. @type
 * {import('../load.mjs').OpenDriver}
 */
export async function open([dir = '']) {
  const level = new Level(dir, { keyEncoding: 'utf8', valueEncoding: 'view' });
  await level.open();
  return {
    put: (key, value) => level.put(key, value, { sync: true }),
    close: () => level.close(),
  };
}
