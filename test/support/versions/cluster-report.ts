/**
 * What a cluster of any version reports about its data. It uses plain HTTP, because the administrative client
 * of this version does not accept the status of every earlier one.
 */
import assert from 'node:assert/strict';
import { type Db, QuorateError } from 'quorate-kv';

import type { NodeStatus } from '../../../src/admin/status.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/http/headers.ts';
import type { LocalNode } from '../harness/local-node.ts';
import { waitFor } from '../harness/wait-for.ts';
import { contentsOf } from '../store-contents.ts';

const HISTORY_TIMEOUT_MS = 30_000;

export type Contents = Awaited<ReturnType<typeof contentsOf>>;
export type AppliedState = Pick<NodeStatus, 'level' | 'leader' | 'appliedIndex' | 'revision'>;

export interface ClusterReport {
  readonly contents: Contents;
  /** Every retained change, as `REVISION put KEY VALUE` or `REVISION delete KEY`. */
  readonly history: readonly string[];
  /** The users and roles, as `GET /v1/access` returns them. */
  readonly access: unknown;
  /** Each member as `ID ROLE`. */
  readonly members: readonly string[];
}

/** The cluster must have no other writers meanwhile. */
export async function reportOf(db: Db, node: LocalNode): Promise<ClusterReport> {
  const contents = await contentsOf(db);
  const { members } = await getJson<Pick<NodeStatus, 'members'>>(node, '/v1/members');
  return {
    contents,
    history: await historyOf(db),
    access: await getJson(node, '/v1/access'),
    members: members.map(({ id, role }) => `${id} ${role}`).toSorted(),
  };
}

/** Waits until the nodes have applied the same whole log, and returns their state. Throws if they differ. */
export async function agreedState(nodes: readonly LocalNode[]): Promise<AppliedState> {
  const [first, ...others] = await waitFor('all nodes at the end of the same log', async () => {
    const statuses = await statusesOf(nodes);
    const end = Math.max(...statuses.map(({ lastIndex }) => lastIndex));
    // A node has no digest while it applies an entry in steps.
    const isDone = ({ appliedIndex, digest, leader }: NodeStatus): boolean =>
      appliedIndex === end && digest !== '' && leader !== null;
    return statuses.every(isDone) ? statuses : undefined;
  });
  assert(first !== undefined, 'no node was given');
  for (const { id, digest } of others) {
    assert.equal(digest, first.digest, `${id} and ${first.id} differ at index ${first.appliedIndex}`);
  }
  const { level, leader, appliedIndex, revision } = first;
  return { level, leader, appliedIndex, revision };
}

/** Waits until every node reports the feature level. */
export async function untilLevel(nodes: readonly LocalNode[], level: string): Promise<void> {
  await waitFor(`feature level ${level}`, async () =>
    (await statusesOf(nodes)).every((status) => status.level === level) ? true : undefined,
  );
}

async function statusesOf(nodes: readonly LocalNode[]): Promise<NodeStatus[]> {
  return await Promise.all(nodes.map((node) => getJson<NodeStatus>(node, '/v1/status')));
}

async function historyOf(db: Db): Promise<string[]> {
  const history: string[] = [];
  const { revision: last } = await db.txn({ do: [{ get: 'any' }] });
  const options = { from: await oldestRevision(db), signal: AbortSignal.timeout(HISTORY_TIMEOUT_MS) };
  for await (const { revision, events } of db.watch({ prefix: '', includeInternal: true }, options)) {
    for (const { type, key, entry } of events) {
      const value = entry === undefined ? [] : [Buffer.from(entry.value).toString('latin1')];
      history.push([revision, type, key, ...value].join(' '));
    }
    if (revision >= last) return history;
  }
  throw new Error(`the history does not reach revision ${last}`);
}

async function oldestRevision(db: Db): Promise<number> {
  try {
    await db.get('any', { atRevision: 1 });
    return 1;
  } catch (error) {
    if (!QuorateError.is(error) || error.details.compactRevision === undefined) throw error;
    return error.details.compactRevision;
  }
}

async function getJson<T>({ client }: LocalNode, target: string): Promise<T> {
  const response = await fetch(`http://${client}${target}`, { headers: { [ADMIN_REQUEST_HEADER]: '1' } });
  const text = await response.text();
  assert(response.ok, `${target}: ${text}`);
  return JSON.parse(text);
}
