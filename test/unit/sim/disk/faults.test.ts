import { describe, expect, it } from 'vitest';

import type { DiskFaults } from '../../../simulator/disk/index.ts';
import { DISK_FAULT_KINDS } from '../../../simulator/disk/index.ts';
import { DiskFixture, type Fixture, textOf } from './disk-fixture.ts';

const SEEDS = Array.from({ length: 40 }, (_, seed) => seed);

async function putEach(fixture: DiskFixture, { engine }: Fixture, keys: string): Promise<void> {
  for (const key of keys) {
    fixture.put(engine, key);
    await fixture.pass(500);
  }
}

/** Returns the different contents that are found after a power cut, over all seeds. */
async function afterPowerCut(faults: Partial<DiskFaults>): Promise<ReadonlySet<string>> {
  const found = new Set<string>();
  for (const seed of SEEDS) {
    const fixture = new DiskFixture(seed);
    const opened = await fixture.open();
    fixture.disk.setFaults(faults);
    await putEach(fixture, opened, 'abc');
    opened.process.detach('power cut');
    fixture.disk.setFaults({ lying: false });
    found.add(await fixture.records());
  }
  return found;
}

describe('a disk without faults', () => {
  it('reports no injected fault, and in a power cut keeps acknowledged writes and may lose a pending one', async () => {
    const found = new Set<string>();
    for (const seed of SEEDS) {
      const fixture = new DiskFixture(seed);
      const opened = await fixture.open();
      await putEach(fixture, opened, 'ab');
      expect(DISK_FAULT_KINDS.filter((kind) => fixture.disk.injectedFaultCounts.of(kind) > 0)).toEqual([]);
      fixture.put(opened.engine, 'c');
      opened.process.detach('power cut');
      found.add(await fixture.records());
    }
    expect([...found].toSorted()).toEqual(['a=a b=b', 'a=a b=b c=c']);
  });
});

describe('a disk that reports syncs without doing them', () => {
  it('loses any subset of the acknowledged writes in a power cut, or only the newest ones, as configured', async () => {
    expect((await afterPowerCut({ lying: true, unsynced: 'subset' })).size).toBe(8);
    expect([...(await afterPowerCut({ lying: true, unsynced: 'prefix' }))].toSorted()).toEqual([
      '',
      'a=a',
      'a=a b=b',
      'a=a b=b c=c',
    ]);
  });

  it('loses nothing if only the process exits, or after a later real sync', async () => {
    const fixture = new DiskFixture(1, { lying: true });
    const opened = await fixture.open();
    await putEach(fixture, opened, 'ab');
    opened.process.detach('exit');
    expect(await fixture.records()).toBe('a=a b=b');
    fixture.disk.setFaults({ lying: false });
    const again = await fixture.open();
    again.process.detach('power cut');
    expect(await fixture.records()).toBe('a=a b=b');
    expect(fixture.disk.injectedFaultCounts.of('lying sync')).toBeGreaterThan(1);
    expect(fixture.disk.injectedFaultCounts.of('unsynced write lost')).toBe(0);
  });
});

describe('a sync', () => {
  it('that is slow takes as long as configured, and is counted', async () => {
    const fixture = new DiskFixture(1, { slowSyncMs: { minMs: 80, maxMs: 90 } });
    const { engine } = await fixture.open();
    fixture.disk.setFaults({ slowSyncPercent: 100 });
    fixture.put(engine, 'a');
    await fixture.pass(79);
    expect(fixture.heard).toEqual([]);
    await fixture.pass(11);
    expect(fixture.heard).toEqual(['a stored']);
    expect(fixture.disk.injectedFaultCounts.of('slow sync')).toBe(1);
  });

  it('that hangs completes when the fault ends, unless its process has exited before', async () => {
    const fixture = new DiskFixture();
    const { engine, process } = await fixture.open();
    fixture.disk.setFaults({ stuck: true });
    fixture.put(engine, 'a');
    await fixture.pass(60_000);
    expect([fixture.heard, fixture.disk.injectedFaultCounts.of('stuck sync')]).toEqual([[], 1]);
    fixture.disk.setFaults({ stuck: false });
    await fixture.pass(0);
    expect(fixture.heard).toEqual(['a stored']);
    fixture.disk.setFaults({ stuck: true });
    fixture.put(engine, 'b');
    await fixture.pass(100);
    process.detach('exit');
    fixture.disk.setFaults({ stuck: false });
    await fixture.pass(100);
    expect(fixture.heard).toEqual(['a stored']);
  });
});

describe('LevelDB', () => {
  it('fails every operation after a failed sync, and the next process finds the failed write', async () => {
    const fixture = new DiskFixture();
    const opened = await fixture.open();
    await putEach(fixture, opened, 'a');
    fixture.disk.setFaults({ writeErrorPercent: 100 });
    await putEach(fixture, opened, 'b');
    fixture.disk.setFaults({ writeErrorPercent: 0 });
    await putEach(fixture, opened, 'c');
    expect(fixture.heard).toEqual(['a stored', 'b EIO', 'c EIO']);
    opened.process.detach('exit');
    expect(await fixture.records()).toBe('a=a b=b');
    expect(fixture.disk.injectedFaultCounts.of('write error')).toBe(1);
  });

  it('acknowledges writes again once a full disk has space, but loses those writes when the process exits', async () => {
    const fixture = new DiskFixture();
    const opened = await fixture.open();
    await putEach(fixture, opened, 'a');
    fixture.disk.setFaults({ full: true });
    await putEach(fixture, opened, 'b');
    fixture.disk.setFaults({ full: false });
    await putEach(fixture, opened, 'cd');
    expect(fixture.heard).toEqual(['a stored', 'b ENOSPC', 'c stored', 'd stored']);
    expect(await fixture.recordsOf(opened.engine)).toBe('a=a c=c d=d');
    opened.process.detach('exit');
    expect(await fixture.records()).toBe('a=a');
    expect(fixture.disk.injectedFaultCounts.of('lost write')).toBe(2);
  });
});

describe('a write', () => {
  it('that the disk loses is acknowledged and readable at first, and is gone after its process exits', async () => {
    const fixture = new DiskFixture();
    const opened = await fixture.open();
    fixture.disk.setFaults({ lostWritePercent: 100 });
    await putEach(fixture, opened, 'a');
    fixture.disk.setFaults({ lostWritePercent: 0 });
    await putEach(fixture, opened, 'b');
    expect(await fixture.recordsOf(opened.engine)).toBe('a=a b=b');
    opened.process.detach('exit');
    expect(await fixture.records()).toBe('b=b');
  });

  it('that is misdirected destroys another record', async () => {
    const fixture = new DiskFixture();
    const opened = await fixture.open();
    await putEach(fixture, opened, 'a');
    fixture.disk.setFaults({ misdirectedWritePercent: 100 });
    await putEach(fixture, opened, 'b');
    opened.process.detach('exit');
    expect(await fixture.records()).toBe('a=b');
    expect(fixture.disk.injectedFaultCounts.of('misdirected write')).toBe(1);
  });

  it('to a file can be torn at sector boundaries by a power cut, but a replaced file is either old or new', async () => {
    const seen = new Set<string>();
    const old = 'o'.repeat(4 * 512);
    const fresh = 'n'.repeat(4 * 512);
    for (const seed of SEEDS) {
      const fixture = new DiskFixture(seed, { tornPercent: 100 });
      const { files, process } = await fixture.open();
      await Promise.all([
        files.replace('part', Buffer.from(old)),
        files.replace('whole', Buffer.from(old)),
        fixture.pass(9),
      ]);
      fixture.overwrite(files, 'part', fresh);
      files.replace('whole', Buffer.from(fresh)).catch(() => {});
      process.detach('power cut');
      const image = fixture.disk.snapshot();
      expect([old, fresh]).toContain(textOf(image.files.get('whole') ?? null));
      for (const sector of textOf(image.files.get('part') ?? null).match(/[^]{512}/gu) ?? []) {
        seen.add(/^(?:o+|n+)$/u.test(sector) ? sector.slice(0, 1) : 'garbage');
      }
      expect(fixture.heard).toEqual([]);
    }
    expect([...seen].toSorted()).toEqual(['garbage', 'n', 'o']);
  });
});
