/**
 * Keeps the data of a failed run, so that it can be checked again and the nodes' behavior can be examined.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import type { FaultableCluster } from '../../support/faults/faultable-cluster.ts';
import type { LeaderTrace } from './leader-trace.ts';
import type { Recorder } from './recorder.ts';
import { failuresIn, type Report } from './scenario.ts';

/** One for each user, who cannot write to the directory of another. */
const DIRECTORY = path.join(tmpdir(), `quorate-failed-scenarios-${process.getuid?.() ?? 0}`);

/** Returns the directory and prints it beside the failure. */
export async function keepEvidence(
  report: Report,
  cluster: FaultableCluster,
  recorder: Recorder,
  trace: LeaderTrace,
): Promise<string> {
  const stamp = new Date().toISOString().replaceAll(':', '-');
  const dir = path.join(DIRECTORY, `row-${report.scenario.row}-${stamp}`);
  await mkdir(dir, { recursive: true });
  const history = recorder.history().map((operation) => JSON.stringify(operation, plain));
  await writeFile(path.join(dir, 'history.jsonl'), history.join('\n'));
  const changes = trace.changes.map((change) => JSON.stringify(change));
  await writeFile(path.join(dir, 'leaders.jsonl'), changes.join('\n'));
  for (const node of cluster.nodes) {
    await writeFile(path.join(dir, `${node.id}.log`), (await cluster.logLines(node)).join('\n'));
  }
  await writeFile(path.join(dir, 'failures.txt'), failuresIn(report).join('\n'));
  process.stderr.write(`the logs and the history of this run: ${dir}\n`);
  return dir;
}

function plain(_name: string, value: unknown): unknown {
  if (typeof value === 'bigint') return `${value}n`;
  if (value === Infinity) return 'Infinity';
  if (value instanceof Uint8Array) return Buffer.from(value).toString('latin1');
  return value;
}
