/** Reads the recordings in this directory, and starts this version on their data. */
import { cp, readFile } from 'node:fs/promises';
import path from 'node:path';
import { expect } from 'vitest';

import { type Cluster, planCluster } from '../../support/cluster.ts';
import type { ProcessOptions } from '../../support/harness/processes.ts';
import { contentsOf } from '../../support/store-contents.ts';
import {
  agreedState,
  type ClusterReport,
  type Contents,
  reportOf,
} from '../../support/versions/cluster-report.ts';
import { dataFileOf, RECORDINGS, STATE_FILE, unpack } from '../../support/versions/recordings.ts';
import { type RecordedState, WORKLOAD_CLUSTER } from '../../support/versions/workload.ts';
import { temporaryDirectory } from '../../unit/storage/fixtures.ts';
import { quorate } from '../cli/cli-process.ts';

export class Recording {
  readonly #dir: string;

  constructor(name: string) {
    this.#dir = path.join(RECORDINGS, name);
  }

  at(file: string): string {
    return path.join(this.#dir, file);
  }

  async json<T = Record<string, unknown>>(file: string): Promise<T> {
    return JSON.parse(await readFile(this.at(file), 'utf8'));
  }

  async contents(): Promise<Contents> {
    return await this.json('contents.json');
  }

  async state(): Promise<RecordedState> {
    return await this.json(STATE_FILE);
  }

  /** Returns the temporary directory into which it has unpacked the file. */
  async unpacked(file: string): Promise<string> {
    return await unpack(this.at(file), await temporaryDirectory());
  }

  /** Returns three stopped nodes of this version on the recorded directories. */
  async planCluster(options: ProcessOptions = {}): Promise<Cluster> {
    // A log of a later level knows its time of day, so its keys would expire as the recording gets older.
    const flags = (await this.state()).level === '0.3' ? [] : ['--preserve-ttls'];
    const { name, args } = WORKLOAD_CLUSTER;
    const cluster = await planCluster({ ...options, name, args: [...args, ...flags] });
    await Promise.all(cluster.nodes.map(({ id, dataDir }) => unpack(this.at(dataFileOf(id)), dataDir)));
    return cluster;
  }

  /** Checks that the nodes agree, and that they report what the recorded ones did. */
  async expectDataIn(cluster: Cluster): Promise<void> {
    const { history, access, members } = await this.state();
    const recorded: ClusterReport = { contents: await this.contents(), history, access, members };
    expect(await reportOf(await cluster.connect(), cluster.node('n1'))).toEqual(recorded);
    await agreedState(cluster.alive);
  }
}

/** Restores a backup or an archive to a new node, and returns that node's keys. */
export async function restoredEntries(source: string, ...flags: string[]): Promise<Contents['entries']> {
  await using cluster = await planCluster({ nodes: 1, name: 'restored' });
  const { dir, peers } = cluster.backend;
  const output = path.join(dir, 'restored');
  // Without --preserve-ttls, keys would expire as a recording gets older.
  const target = ['--preserve-ttls', '--cluster', 'restored', '--peers', peers, '--dir', output];
  const restored = await quorate(['snapshot', 'restore', source, ...target, ...flags]);
  expect(restored, restored.err).toMatchObject({ code: 0 });
  await cp(path.join(output, 'n1'), cluster.node('n1').dataDir, { recursive: true });
  await cluster.startAll();
  return (await contentsOf(await cluster.connect())).entries;
}

/** Returns what `restoredEntries` gives from level 0.4 on, where it rewrites a job with a `runAt` to give it a delay. */
export function withRewrittenDelays(entries: Contents['entries']): Contents['entries'] {
  return entries.map((entry) =>
    entry.key.includes('#delayed/')
      ? { ...entry, modRevision: expect.any(Number), version: expect.any(Number) }
      : entry,
  );
}
