import { describe, expect, it } from 'vitest';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { DiskBench, textOf } from './disk-bench.ts';

async function codeOf(attempt: Promise<unknown>): Promise<string> {
  return attempt.then(
    () => 'opened',
    (error: unknown) => (QuorateError.is(error) ? error.code : String(error)),
  );
}

describe('a process on the simulated disk', () => {
  it('gets the result of a write only after the simulated duration of a sync', async () => {
    const bench = new DiskBench(1, { syncMs: { minMs: 5, maxMs: 7 } });
    const { engine } = await bench.open();
    bench.put(engine, 'a');
    await bench.pass(4.999);
    expect(bench.heard).toEqual([]);
    await bench.pass(2.001);
    expect(bench.heard).toEqual(['a stored']);
    expect(await bench.recordsOf(engine)).toBe('a=a');
  });

  it('gets no more results after it has ended, whatever was in progress', async () => {
    const bench = new DiskBench();
    const { process, engine, files } = await bench.open();
    let late = 0;
    const count = (): void => {
      late += 1;
    };
    bench.put(engine, 'a');
    files.read('x').then(count, count);
    files.replace('x', Buffer.from('new')).then(count, count);
    process.detach('exit');
    files.read('x').then(count, count);
    bench.put((await bench.open()).engine, 'b');
    await bench.pass(1_000);
    expect([late, bench.heard]).toEqual([0, ['b stored']]);
  });

  it('locks the log against other processes until it closes the log', async () => {
    const bench = new DiskBench();
    const { process, engine } = await bench.open();
    const second = bench.disk.attach(bench.kernel).at('/n1');
    const attempt = codeOf(second.openLog({ createIfMissing: false }));
    await bench.pass(100);
    expect(await attempt).toBe('DATA_LOCKED');
    engine.close().catch(() => {});
    await bench.pass(100);
    const again = codeOf(second.openLog({ createIfMissing: false }));
    await bench.pass(100);
    expect(await again).toBe('opened');
    process.detach('exit');
  });

  it('gets CORRUPT when it opens a lost log without createIfMissing', async () => {
    const bench = new DiskBench();
    const { process } = await bench.open();
    process.detach('exit');
    expect(bench.disk.corruption({ kind: 'lost log' })).toBe(true);
    const attempt = codeOf(bench.disk.attach(bench.kernel).at('/n1').openLog({ createIfMissing: false }));
    await bench.pass(100);
    expect(await attempt).toBe('CORRUPT');
  });

  it('reads the data as it was when the read began, without writes that complete during the read', async () => {
    const bench = new DiskBench();
    const { engine } = await bench.open();
    bench.put(engine, 'a');
    await bench.pass(10);
    bench.disk.setFaults({ readMs: { minMs: 5, maxMs: 5 }, syncMs: { minMs: 1, maxMs: 1 } });
    const reading = bench.recordsOf(engine);
    bench.put(engine, 'b');
    expect(await reading).toBe('a=a');
    expect(await bench.recordsOf(engine)).toBe('a=a b=b');
  });

  it('changes a part of a file in place, and gets an error if there is no such file', async () => {
    const bench = new DiskBench();
    const { files } = await bench.open();
    await Promise.all([files.replace('x', Buffer.from('old old')), bench.pass(50)]);
    bench.overwrite(files, 'x', 'new', 4);
    bench.overwrite(files, 'y', 'new');
    await bench.pass(50);
    const [content] = await Promise.all([files.read('x'), bench.pass(10)]);
    expect(textOf(content)).toBe('old new');
    expect(bench.heard.toSorted()).toEqual(['x stored', 'y ENOENT']);
  });

  it('can extend a file in place, and read any part of it', async () => {
    const bench = new DiskBench();
    const { files } = await bench.open();
    await Promise.all([files.replace('x', Buffer.from('ab')), bench.pass(50)]);
    for (const [offset, content] of [
      [2, 'cd'],
      [3, 'DEF'],
      [6, 'g'],
    ] as const) {
      bench.overwrite(files, 'x', content, offset);
      await bench.pass(50);
    }
    const parts = [files.readPart('x', 0, 99), files.readPart('x', 2, 3), files.readPart('x', 9, 1)];
    const [found] = await Promise.all([Promise.all(parts), bench.pass(10)]);
    expect(found.map(textOf)).toEqual(['abcDEFg', 'cDE', '']);
  });

  it('needs space to extend a file, and none to overwrite or remove it', async () => {
    const bench = new DiskBench();
    const { files } = await bench.open();
    await Promise.all([files.replace('x', Buffer.from('ab')), bench.pass(50)]);
    bench.disk.setFaults({ full: true });
    bench.overwrite(files, 'x', 'A');
    await bench.pass(50);
    bench.overwrite(files, 'x', 'c', 2);
    await bench.pass(50);
    expect(bench.heard).toEqual(['x stored', 'x ENOSPC']);
    const [kept] = await Promise.all([files.read('x'), bench.pass(10)]);
    expect(textOf(kept)).toBe('Ab');
    await Promise.all([files.remove('x'), bench.pass(50)]);
    const [removed] = await Promise.all([files.read('x'), bench.pass(10)]);
    expect(removed).toBeNull();
  });

  it('reports a truncation when the newest block is removed, not when the oldest ones are', async () => {
    const bench = new DiskBench();
    const { process, engine } = await bench.open();
    // The state record has the last key, as in a log.
    for (const key of 'abcs') {
      bench.put(engine, key);
      await bench.pass(10);
    }
    const cuts: boolean[] = [];
    process.onStep = ({ isTruncation, moment }) => {
      if (moment === 'completes') cuts.push(isTruncation);
    };
    for (const deletes of [['a'], ['c']]) {
      engine.write({ deletes: deletes.map((key) => Buffer.from(key)), puts: [] }, () => {});
      await bench.pass(10);
    }
    expect(cuts).toEqual([false, true]);
  });
});

/** Returns the times at which some writes were acknowledged. */
async function timesOfWrites(lostWritePercent: number): Promise<readonly number[]> {
  const bench = new DiskBench(7, { lostWritePercent });
  const { engine } = await bench.open();
  const times: number[] = [];
  for (const key of 'abcdefgh') {
    engine.write({ deletes: [], puts: [{ key: Buffer.from(key), value: Buffer.from(key) }] }, () =>
      times.push(bench.kernel.now()),
    );
    await bench.pass(10);
  }
  expect(bench.disk.injectedFaultCounts.of('lost write') > 0).toBe(lostWritePercent > 0);
  return times;
}

describe('the same seed', () => {
  it('gives the same write times in every run, with or without lost writes', async () => {
    expect(await timesOfWrites(50)).toEqual(await timesOfWrites(0));
    expect(await timesOfWrites(0)).toEqual(await timesOfWrites(0));
  });
});
