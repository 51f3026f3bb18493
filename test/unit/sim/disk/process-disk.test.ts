import { describe, expect, it } from 'vitest';

import { QuorateError } from '../../../../src/wire/errors.ts';
import { DiskFixture, textOf } from './disk-fixture.ts';

async function codeOf(attempt: Promise<unknown>): Promise<string> {
  return attempt.then(
    () => 'opened',
    (error: unknown) => (QuorateError.is(error) ? error.code : String(error)),
  );
}

describe('a process on the simulated disk', () => {
  it('gets the result of a write only after the simulated duration of a sync', async () => {
    const fixture = new DiskFixture(1, { syncMs: { minMs: 5, maxMs: 7 } });
    const { engine } = await fixture.open();
    fixture.put(engine, 'a');
    await fixture.pass(4.999);
    expect(fixture.heard).toEqual([]);
    await fixture.pass(2.001);
    expect(fixture.heard).toEqual(['a stored']);
    expect(await fixture.recordsOf(engine)).toBe('a=a');
  });

  it('gets no more results after it has exited, whatever was in progress', async () => {
    const fixture = new DiskFixture();
    const { process, engine, files } = await fixture.open();
    let late = 0;
    const count = (): void => {
      late += 1;
    };
    fixture.put(engine, 'a');
    files.read('x').then(count, count);
    files.replace('x', Buffer.from('new')).then(count, count);
    process.detach('exit');
    files.read('x').then(count, count);
    fixture.put((await fixture.open()).engine, 'b');
    await fixture.pass(1_000);
    expect([late, fixture.heard]).toEqual([0, ['b stored']]);
  });

  it('locks the log against other processes until it closes the log', async () => {
    const fixture = new DiskFixture();
    const { process, engine } = await fixture.open();
    const second = fixture.disk.attach(fixture.kernel).at('/n1');
    const attempt = codeOf(second.openLog({ createIfMissing: false }));
    await fixture.pass(100);
    expect(await attempt).toBe('DATA_LOCKED');
    engine.close().catch(() => {});
    await fixture.pass(100);
    const again = codeOf(second.openLog({ createIfMissing: false }));
    await fixture.pass(100);
    expect(await again).toBe('opened');
    process.detach('exit');
  });

  it('gets CORRUPT when it opens a lost log without createIfMissing', async () => {
    const fixture = new DiskFixture();
    const { process } = await fixture.open();
    process.detach('exit');
    expect(fixture.disk.corruption({ kind: 'lost log' })).toBe(true);
    const attempt = codeOf(fixture.disk.attach(fixture.kernel).at('/n1').openLog({ createIfMissing: false }));
    await fixture.pass(100);
    expect(await attempt).toBe('CORRUPT');
  });

  it('reads the data as it was when the read began, without writes that complete during the read', async () => {
    const fixture = new DiskFixture();
    const { engine } = await fixture.open();
    fixture.put(engine, 'a');
    await fixture.pass(10);
    fixture.disk.setFaults({ readMs: { minMs: 5, maxMs: 5 }, syncMs: { minMs: 1, maxMs: 1 } });
    const reading = fixture.recordsOf(engine);
    fixture.put(engine, 'b');
    expect(await reading).toBe('a=a');
    expect(await fixture.recordsOf(engine)).toBe('a=a b=b');
  });

  it('changes a part of a file in place, and gets an error if there is no such file', async () => {
    const fixture = new DiskFixture();
    const { files } = await fixture.open();
    await Promise.all([files.replace('x', Buffer.from('old old')), fixture.pass(50)]);
    fixture.overwrite(files, 'x', 'new', 4);
    fixture.overwrite(files, 'y', 'new');
    await fixture.pass(50);
    const [content] = await Promise.all([files.read('x'), fixture.pass(10)]);
    expect(textOf(content)).toBe('old new');
    expect(fixture.heard.toSorted()).toEqual(['x stored', 'y ENOENT']);
  });

  it('can extend a file in place, and read any part of it', async () => {
    const fixture = new DiskFixture();
    const { files } = await fixture.open();
    await Promise.all([files.replace('x', Buffer.from('ab')), fixture.pass(50)]);
    for (const [offset, content] of [
      [2, 'cd'],
      [3, 'DEF'],
      [6, 'g'],
    ] as const) {
      fixture.overwrite(files, 'x', content, offset);
      await fixture.pass(50);
    }
    const parts = [files.readPart('x', 0, 99), files.readPart('x', 2, 3), files.readPart('x', 9, 1)];
    const [found] = await Promise.all([Promise.all(parts), fixture.pass(10)]);
    expect(found.map(textOf)).toEqual(['abcDEFg', 'cDE', '']);
  });

  it('needs space to extend a file, and none to overwrite or remove it', async () => {
    const fixture = new DiskFixture();
    const { files } = await fixture.open();
    await Promise.all([files.replace('x', Buffer.from('ab')), fixture.pass(50)]);
    fixture.disk.setFaults({ full: true });
    fixture.overwrite(files, 'x', 'A');
    await fixture.pass(50);
    fixture.overwrite(files, 'x', 'c', 2);
    await fixture.pass(50);
    expect(fixture.heard).toEqual(['x stored', 'x ENOSPC']);
    const [kept] = await Promise.all([files.read('x'), fixture.pass(10)]);
    expect(textOf(kept)).toBe('Ab');
    await Promise.all([files.remove('x'), fixture.pass(50)]);
    const [removed] = await Promise.all([files.read('x'), fixture.pass(10)]);
    expect(removed).toBeNull();
  });

  it('reports a truncation when the newest block is removed, not when the oldest ones are', async () => {
    const fixture = new DiskFixture();
    const { process, engine } = await fixture.open();
    // The state record has the last key, as in a log.
    for (const key of 'abcs') {
      fixture.put(engine, key);
      await fixture.pass(10);
    }
    const cuts: boolean[] = [];
    process.onStep = ({ isTruncation, moment }) => {
      if (moment === 'completes') cuts.push(isTruncation);
    };
    for (const deletes of [['a'], ['c']]) {
      engine.write({ deletes: deletes.map((key) => Buffer.from(key)), puts: [] }, () => {});
      await fixture.pass(10);
    }
    expect(cuts).toEqual([false, true]);
  });
});

/** Returns the times at which some writes were acknowledged. */
async function timesOfWrites(lostWritePercent: number): Promise<readonly number[]> {
  const fixture = new DiskFixture(7, { lostWritePercent });
  const { engine } = await fixture.open();
  const times: number[] = [];
  for (const key of 'abcdefgh') {
    engine.write({ deletes: [], puts: [{ key: Buffer.from(key), value: Buffer.from(key) }] }, () =>
      times.push(fixture.kernel.now()),
    );
    await fixture.pass(10);
  }
  expect(fixture.disk.injectedFaultCounts.of('lost write') > 0).toBe(lostWritePercent > 0);
  return times;
}

describe('the same seed', () => {
  it('gives the same write times in every run, with or without lost writes', async () => {
    expect(await timesOfWrites(50)).toEqual(await timesOfWrites(0));
    expect(await timesOfWrites(0)).toEqual(await timesOfWrites(0));
  });
});
