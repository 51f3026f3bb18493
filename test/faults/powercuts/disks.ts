/**
 * Simulates disks that can lose power. Written data passes two caches, the machine's memory and the disk's
 * own cache. A sync waits for both, and a power cut empties both. Here each disk is a file. The disks of all
 * machines are on one file system, the rack, and the rack is a file too:
 *
 *   node ─ page cache ─ ext4 ─ disk 1 ─ page cache ─ XFS ─ rack 1 ═ rack 2 ─ XFS ─ disk 1 ─ ext4 ─ node, started later
 *          the machine's       (loop)   the disk's         (loop) ▲
 *                                                                 ╰ copied at one instant (reflink) while all goes on
 *
 * So the copy contains what was synced, and what the caches had written by themselves, on all machines at the
 * same moment. Copying the data directories or the disks instead would read through the caches, and include
 * data that was never synced.
 */
import { constants, existsSync } from 'node:fs';
import { copyFile, mkdir, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { attempt, CommandFailed, linesOf, run } from '../../support/engine/command.ts';
import { findProgram } from '../../support/engine/system-packages.ts';
import { Leftovers } from '../../support/harness/leftovers.ts';
import { PowerCutsUnsupported } from './missing.ts';

export type FileSystem = keyof typeof FILE_SYSTEMS;

export interface Disk {
  readonly file: string;
  /** The mount point. */
  readonly dir: string;
}

interface FileSystemCommands {
  /** The program that creates the file system, and its arguments. */
  readonly make: readonly string[];
  /** The options for `mount -o`. */
  readonly mount: string;
}

/** Not in /tmp, which can be a file system in memory, where a sync takes no time. */
const PARENT = '/var/tmp';
/** All files are sparse: they use only the space of written data. */
const ROOM_BYTES = 64 * 2 ** 30;
const DISK_BYTES = 4 * 2 ** 30;
/** A test mounts up to 13 loop devices, and several tests may run at once. */
const SPARE_LOOP_DEVICES = 64;
const LOOP_MAJOR = '7';

const XFS = { make: ['mkfs.xfs', '-q', '-m', 'reflink=1'], mount: 'loop,noatime,nouuid' };
/**
 * The file systems of the disks. They must not write data because time passes: by default, ext4 commits its
 * journal every five seconds.
 */
const FILE_SYSTEMS = {
  ext4: { make: ['mkfs.ext4', '-q', '-F'], mount: 'loop,noatime,commit=3600' },
  xfs: XFS,
};

/** Contains the racks. */
export class MachineRoom {
  readonly dir: string;
  readonly #fileSystem: FileSystem;
  readonly #leftovers: Leftovers;
  #racks = 0;

  constructor(dir: string, fileSystem: FileSystem, leftovers: Leftovers) {
    this.dir = dir;
    this.#fileSystem = fileSystem;
    this.#leftovers = leftovers;
  }

  /**
   * Creates a room whose disks use `fileSystem`. Throws `PowerCutsUnsupported` if this machine does not
   * support such disks.
   */
  static async open(fileSystem: FileSystem): Promise<MachineRoom> {
    const dir = await mkdtemp(path.join(PARENT, 'quorate-powercuts-'));
    const leftovers = new Leftovers();
    leftovers.addDirectory(dir);
    const room = new MachineRoom(dir, fileSystem, leftovers);
    try {
      await createLoopDeviceNodes();
      await makeFileSystem(path.join(dir, 'room.img'), ROOM_BYTES, XFS);
      await mountFile(path.join(dir, 'room.img'), path.join(dir, 'room'), XFS);
      return room;
    } catch (error) {
      await room.close();
      if (!(error instanceof CommandFailed)) throw error;
      throw new PowerCutsUnsupported(`A file cannot be mounted as XFS (${linesOf(error.stderr)[0] ?? ''}).`);
    }
  }

  /** Creates a rack with this number of empty disks. */
  async newRack(disks: number): Promise<Rack> {
    const rack = this.#nextRack(disks);
    await makeFileSystem(rack.file, ROOM_BYTES, XFS);
    await mountFile(rack.file, rack.dir, XFS);
    await Promise.all(
      rack.disks.map((disk) => makeFileSystem(disk.file, DISK_BYTES, FILE_SYSTEMS[this.#fileSystem])),
    );
    return await this.#mountDisks(rack);
  }

  /** Returns a copy with the state after a power cut at this moment. The original continues. */
  async afterPowerCut(rack: Rack): Promise<Rack> {
    const copy = this.#nextRack(rack.disks.length);
    await copyFile(rack.file, copy.file, constants.COPYFILE_FICLONE_FORCE);
    await mountFile(copy.file, copy.dir, XFS);
    return await this.#mountDisks(copy);
  }

  /** Unmounts and deletes a rack, which must not be in use. */
  async discard({ file, dir, disks }: Rack): Promise<void> {
    await Promise.all(disks.map((disk) => run('umount', [disk.dir])));
    await run('umount', [dir]);
    await rm(file);
  }

  /** Removes the room and all its racks. */
  async close(): Promise<void> {
    await this.#leftovers.close();
  }

  #nextRack(disks: number) {
    this.#racks += 1;
    const name = `rack-${this.#racks}`;
    return new Rack(path.join(this.dir, 'room', name), path.join(this.dir, name), disks);
  }

  async #mountDisks(rack: Rack) {
    await Promise.all(
      rack.disks.map(({ file, dir }) => mountFile(file, dir, FILE_SYSTEMS[this.#fileSystem])),
    );
    return rack;
  }
}

/** The disks of all machines, as files on a file system that is itself a file. */
export class Rack {
  readonly file: string;
  /** The mount point. */
  readonly dir: string;
  readonly disks: readonly Disk[];

  constructor(file: string, dir: string, disks: number) {
    this.file = file;
    this.dir = dir;
    this.disks = Array.from({ length: disks }, (_, index) => ({
      file: path.join(dir, `disk-${index + 1}`),
      dir: `${dir}-disk-${index + 1}`,
    }));
  }

  /** Writes both caches of every disk, as operating systems occasionally do by themselves. */
  async writeOut(): Promise<void> {
    for (const { dir } of this.disks) await run('sync', ['--file-system', dir]);
  }
}

/**
 * The kernel adds loop devices on demand, but the /dev of a container has only those that existed when the
 * container started. On a host, /dev is a devtmpfs, which the kernel keeps up to date.
 */
async function createLoopDeviceNodes() {
  const isDevtmpfs = (await readFile('/proc/mounts', 'utf8')).includes(' /dev devtmpfs ');
  if (isDevtmpfs || !existsSync('/dev/loop-control')) return;
  const existing = (await readdir('/sys/block')).filter((name) => name.startsWith('loop'));
  const maxPartitions = Number(await readFile('/sys/module/loop/parameters/max_part', 'utf8').catch(() => 0));
  for (let index = 0; index < existing.length + SPARE_LOOP_DEVICES; index += 1) {
    const device = `/dev/loop${index}`;
    const minor = index * (maxPartitions + 1);
    // This fails harmlessly if another test has just created the node.
    if (!existsSync(device)) await attempt('mknod', ['-m', '660', device, 'b', LOOP_MAJOR, `${minor}`]);
  }
}

async function makeFileSystem(
  file: string,
  bytes: number,
  { make: [program = '', ...args] }: FileSystemCommands,
) {
  await writeFile(file, '');
  await truncate(file, bytes);
  await run(findProgram(program) ?? program, [...args, file]);
}

async function mountFile(file: string, dir: string, { mount }: FileSystemCommands) {
  await mkdir(dir);
  await run('mount', ['-o', mount, file, dir]);
}
