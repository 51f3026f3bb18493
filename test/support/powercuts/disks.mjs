/**
 * Simulates disks that can lose power. Written data passes two caches, the machine's memory and the disk's own cache. A
 * sync waits for both, and a power cut empties both. Here each disk is a file. The disks of all machines are on one
 * file system, the rack, and the rack is a file too:
 *
 *   node ─ page cache ─ ext4 ─ disk 1 ─ page cache ─ XFS ─ rack 1 ═ rack 2 ─ XFS ─ disk 1 ─ ext4 ─ node, started later
 *          the machine's       (loop)   the disk's         (loop) ▲
 *                                                                 ╰ copied at one instant (reflink) while all goes on
 *
 * So the copy contains what was synced, and what the caches had written by themselves, on all machines at the same
 * moment. Copying the data directories or the disks instead would read through the caches, and include data that was
 * never synced.
 */
import { constants } from 'node:fs';
import { copyFile, mkdir, mkdtemp, rm, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { CommandFailed, linesOf, run } from '../engine/command.mjs';
import { findProgram } from '../engine/system-packages.mjs';
import { Leftovers } from '../harness/leftovers.mjs';
import { CannotCutPower } from './missing.mjs';

/** Not in /tmp, which can be a file system in memory, where a sync takes no time. */
const PARENT = '/var/tmp';
/** All files are sparse: they use only the space of written data. */
const ROOM_BYTES = 64 * 2 ** 30;
const DISK_BYTES = 4 * 2 ** 30;

const XFS = { make: ['mkfs.xfs', '-q', '-m', 'reflink=1'], mount: 'loop,noatime,nouuid' };
/**
 * The file systems of the disks. They must not write data because time passes: by default, ext4 commits its journal
 * every five seconds.
 */
const FILE_SYSTEMS = {
  ext4: { make: ['mkfs.ext4', '-q', '-F'], mount: 'loop,noatime,commit=3600' },
  xfs: XFS,
};

/** @typedef {keyof typeof FILE_SYSTEMS} FileSystem */

/** Contains the racks. */
export class MachineRoom {
  /** @readonly */ folder;
  #fileSystem;
  #leftovers;
  #racks = 0;

  /** @param {string} folder @param {FileSystem} fileSystem @param {Leftovers} leftovers */
  constructor(folder, fileSystem, leftovers) {
    this.folder = folder;
    this.#fileSystem = fileSystem;
    this.#leftovers = leftovers;
  }

  /**
   * Throws CannotCutPower if this machine does not support such disks.
   * @param {FileSystem} fileSystem of the disks
   */
  static async open(fileSystem) {
    const folder = await mkdtemp(path.join(PARENT, 'quorate-powercuts-'));
    const leftovers = new Leftovers();
    leftovers.folder(folder);
    const room = new MachineRoom(folder, fileSystem, leftovers);
    try {
      await makeFileSystem(path.join(folder, 'room.img'), ROOM_BYTES, XFS);
      await mountFile(path.join(folder, 'room.img'), path.join(folder, 'room'), XFS);
      return room;
    } catch (error) {
      await room.close();
      if (!(error instanceof CommandFailed)) throw error;
      throw new CannotCutPower(`A file cannot be mounted as XFS (${linesOf(error.said)[0] ?? ''}).`);
    }
  }

  /** Creates a rack with this number of empty disks. @param {number} disks */
  async newRack(disks) {
    const rack = this.#nextRack(disks);
    await makeFileSystem(rack.file, ROOM_BYTES, XFS);
    await mountFile(rack.file, rack.folder, XFS);
    await Promise.all(
      rack.disks.map((disk) => makeFileSystem(disk.file, DISK_BYTES, FILE_SYSTEMS[this.#fileSystem])),
    );
    return await this.#mountDisks(rack);
  }

  /** Returns a copy with the state after a power cut at this moment. The original continues. @param {Rack} rack */
  async afterPowerCut(rack) {
    const copy = this.#nextRack(rack.disks.length);
    await copyFile(rack.file, copy.file, constants.COPYFILE_FICLONE_FORCE);
    await mountFile(copy.file, copy.folder, XFS);
    return await this.#mountDisks(copy);
  }

  /** The rack must not be in use. @param {Rack} rack */
  async discard({ file, folder, disks }) {
    await Promise.all(disks.map((disk) => run('umount', [disk.folder])));
    await run('umount', [folder]);
    await rm(file);
  }

  /** Also removes all racks. */
  async close() {
    await this.#leftovers.close();
  }

  /** @param {number} disks */
  #nextRack(disks) {
    this.#racks += 1;
    const name = `rack-${this.#racks}`;
    return new Rack(path.join(this.folder, 'room', name), path.join(this.folder, name), disks);
  }

  /** @param {Rack} rack */
  async #mountDisks(rack) {
    await Promise.all(
      rack.disks.map(({ file, folder }) => mountFile(file, folder, FILE_SYSTEMS[this.#fileSystem])),
    );
    return rack;
  }
}

/** The disks of all machines, as files on a file system that is itself a file. */
export class Rack {
  /** @readonly */ file;
  /** Where it is mounted. @readonly */ folder;
  /** @readonly */ disks;

  /** @param {string} file @param {string} folder @param {number} disks */
  constructor(file, folder, disks) {
    this.file = file;
    this.folder = folder;
    this.disks = Array.from({ length: disks }, (_, index) => ({
      file: path.join(folder, `disk-${index + 1}`),
      folder: `${folder}-disk-${index + 1}`,
    }));
  }

  /** Writes both caches of every disk, as operating systems occasionally do by themselves. */
  async writeOut() {
    for (const { folder } of this.disks) await run('sync', ['--file-system', folder]);
  }
}

/** @param {string} file @param {number} bytes @param {{ make: readonly string[] }} fileSystem */
async function makeFileSystem(file, bytes, { make: [program = '', ...args] }) {
  await writeFile(file, '');
  await truncate(file, bytes);
  await run(findProgram(program) ?? program, [...args, file]);
}

/** @param {string} file @param {string} folder @param {{ mount: string }} fileSystem */
async function mountFile(file, folder, { mount }) {
  await mkdir(folder);
  await run('mount', ['-o', mount, file, folder]);
}
