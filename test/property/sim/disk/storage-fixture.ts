import { RandomSource } from '../../../../src/base/seeded-random.ts';
import type { Entry } from '../../../../src/raft/contract/entry.ts';
import { type DataDirectory, type LogStore, openDataDirectory } from '../../../../src/storage/index.ts';
import type { Genesis } from '../../../../src/wire/messages/peer-protocol.ts';
import {
  type DiskWriteStage,
  type ProcessDisk,
  SimulatedDisk,
  type TerminationKind,
} from '../../../simulator/disk/index.ts';
import { Kernel } from '../../../simulator/kernel/kernel.ts';
import { MEMBERS, readWholeLog } from '../../../unit/storage/log-calls.ts';
import { apply, EMPTY, lastOf, type Model, modelOf, type Step, writeFor } from '../../storage/model.ts';

/** Longer than the delay after which the watermark is written. */
const WATERMARK_WAIT_MS = 50;
/** A few sectors, so that an interrupted write leaves both old and new ones. */
export const CHUNK_BYTES = 2_048;
/** Turns a promise that never settles into a failure. */
const WAIT_TIMEOUT_MS = 60_000;

/**
 * The real storage code on one simulated disk, with any number of processes, and a simple model of its log.
 */
export class StorageFixture {
  readonly kernel = new Kernel();
  readonly disk: SimulatedDisk;
  /** The log after each acknowledged write, and after each opening. */
  readonly history: Model[] = [EMPTY];
  /** Other valid contents of the log, because of writes that were started and not acknowledged. */
  attempted: Model[] = [];
  /** The saved genesis. */
  genesis: Genesis | null = null;
  isAlive = false;
  /** The known commit index. Entries up to it are never truncated. */
  committed = 0;
  /** Called at every durable step. A result other than null ends the process there. */
  crashesAt: (step: DiskWriteStage) => TerminationKind | null = () => null;
  readonly #random: RandomSource;
  #process: ProcessDisk | null = null;
  #directory: DataDirectory | null = null;
  #log: LogStore | null = null;
  #seq = 0;

  constructor(seed: number) {
    this.#random = new RandomSource(seed);
    this.disk = new SimulatedDisk('n1', this.#random);
  }

  get acknowledged(): Model {
    return this.history.at(-1) ?? EMPTY;
  }

  get identity(): DataDirectory['identity'] | undefined {
    return this.#directory?.identity;
  }

  get directory(): DataDirectory {
    if (this.#directory === null) throw new Error('no directory is open');
    return this.#directory;
  }

  get log(): LogStore {
    if (this.#log === null) throw new Error('no log is open');
    return this.#log;
  }

  /**
   * Opens the directory and returns the log, or null if the process died before that. Rejects if opening is
   * rejected.
   */
  async open(): Promise<Model | null> {
    const process = this.disk.attach(this.kernel);
    this.#process = process;
    this.isAlive = true;
    process.onStep = (step) => {
      const how = this.crashesAt(step);
      if (how !== null) this.crash(how);
    };
    return this.settled(this.#open(process));
  }

  /** Opens the log again in the same process. */
  async openLogAgain(): Promise<Model | null> {
    const opening = async (): Promise<Model> => {
      await this.log.close();
      this.#log = await this.directory.openLog(MEMBERS);
      return modelOf(this.#log);
    };
    return this.settled(opening());
  }

  /**
   * Returns true if the write was acknowledged, and false if the process died before that. Rejects if the
   * storage failed.
   */
  async write(step: Step): Promise<boolean> {
    this.#seq += 1;
    const write = writeFor(this.acknowledged, step, this.#seq, this.committed);
    const next = apply(this.acknowledged, write);
    this.attempted.push(next);
    const acknowledged = await this.settled(
      new Promise<true>((resolve, reject) => {
        this.#log?.write(write, (error) => {
          if (error === null) resolve(true);
          else reject(error);
        });
      }),
    );
    if (acknowledged === null) return false;
    this.history.push(next);
    this.attempted = [];
    return true;
  }

  /** Reads the whole log, as for a follower that is behind. */
  read(): Promise<readonly Entry[] | null> {
    const log = this.#log;
    return log === null
      ? Promise.resolve(null)
      : this.settled(readWholeLog(log, lastOf(this.acknowledged).index));
  }

  async saveGenesis(): Promise<void> {
    if (this.#directory === null || this.#directory.identity.genesis !== null) return;
    const voters = [{ id: 'n1', incarnation: this.#directory.identity.incarnation }];
    const genesis = { clusterId: 'c'.repeat(32), clusterName: 'orders', voters };
    const isSaved = await this.settled(this.#directory.saveGenesis(genesis).then(() => true));
    if (isSaved === true) this.genesis = genesis;
  }

  async close(): Promise<void> {
    const isClosed = await this.settled((this.#directory?.close() ?? Promise.resolve()).then(() => true));
    if (isClosed === true) this.crash('exit');
  }

  /** Makes `found` the acknowledged state of the model, and forgets the unacknowledged writes. */
  continueFrom(found: Model): void {
    this.history.push(found);
    this.attempted = [];
  }

  waitForWatermark(): Promise<void> {
    return this.kernel.run(this.kernel.now() + WATERMARK_WAIT_MS);
  }

  /** All contents that the next process may find if no data was lost. */
  get allowedStates(): readonly Model[] {
    return [this.acknowledged, ...this.attempted];
  }

  crash(how: TerminationKind): void {
    this.isAlive = false;
    this.#process?.detach(how);
  }

  async #open(process: ProcessDisk): Promise<Model> {
    this.#directory = null;
    const directory = await openDataDirectory({
      path: '/n1',
      nodeId: 'n1',
      randomBytes: (count) => this.#random.stream(`incarnation ${this.kernel.events}`).bytes(count),
      schedule: (delayMs, fn) => {
        let isCancelled = false;
        this.kernel.schedule(delayMs, () => {
          if (this.isAlive && !isCancelled) fn();
        });
        return () => void (isCancelled = true);
      },
      disk: process,
      snapshotChunkBytes: CHUNK_BYTES,
    });
    this.#directory = directory;
    this.#log = await directory.openLog(MEMBERS);
    return modelOf(this.#log);
  }

  /** Advances the virtual time until the promise is settled. Returns null if its process died. */
  async settled<T>(promise: Promise<T>): Promise<T | null> {
    const outcome = { isSettled: false };
    const settle = (): void => {
      outcome.isSettled = true;
    };
    promise.then(settle, settle);
    this.kernel.expectMicrotasks();
    const untilMs = this.kernel.now() + WAIT_TIMEOUT_MS;
    while (!outcome.isSettled && this.isAlive && this.kernel.now() < untilMs) {
      await this.kernel.run(this.kernel.now() + 1);
    }
    if (outcome.isSettled) return promise;
    if (this.isAlive) throw new Error('the promise did not settle in time');
    return null;
  }
}
