/**
 * @module-tag power-cuts
 * @module-tag long
 */
import { expect, onTestFinished, test } from 'vitest';

import { runCli } from '../../src/cli/program.ts';
import { fakeIo } from '../unit/cli/fake-io.ts';
import { survivorDirectory } from '../unit/restore/inspection/survivor.ts';
import { MachineRoom, type Rack } from './powercuts/disks.ts';

const on = ({ disks }: Rack, name: string): string => `${disks[0]?.dir}/${name}`;

async function snapshot(...args: readonly string[]): Promise<void> {
  const io = fakeIo();
  expect(await runCli(['snapshot', ...args], io), io.captured.err()).toBe(0);
}

test.each(['ext4', 'xfs'] as const)(
  'on %s, a backup and a restored directory survive a power cut right after their commands',
  async (fileSystem) => {
    const room = await MachineRoom.open(fileSystem);
    onTestFinished(() => room.close());
    let rack = await room.newRack(1);
    await snapshot('save', on(rack, 'saved'), '--data', await survivorDirectory());
    rack = await room.afterPowerCut(rack);
    await snapshot('restore', on(rack, 'saved'), '--dir', on(rack, 'new'), '--peers', 'n1=127.0.0.1:7401');
    rack = await room.afterPowerCut(rack);
    await snapshot('save', on(rack, 'again'), '--data', on(rack, 'new/n1'));
  },
);
