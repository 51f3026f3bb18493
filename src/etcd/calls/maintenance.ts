/** Implements etcd's `Maintenance` service. */
import { createHash } from 'node:crypto';

import { type CallContext, responseHeader } from '../contract/call-context.ts';
import { EtcdError, etcdError, GRPC } from '../contract/etcd-errors.ts';
import { ETCD_VERSION } from '../contract/version.ts';
import type { MessageOf, PartialMessage } from '../protobuf/message.ts';
import { UNKNOWN_VALUE } from '../protobuf/types.ts';
import type * as schema from '../schema/cluster.ts';
import { RevisionReader } from './kv/revision-reader.ts';
import { currentRevision } from './revision.ts';

const ALL_KEYS = { start: Uint8Array.of(0), end: new Uint8Array(0) };
const ALL_RECORDS = { maxRecords: Infinity, reverse: false, keysOnly: false, filter: undefined };

/** Timeout for creating a snapshot. It is long enough for a large store. */
const SNAPSHOT_TIMEOUT_MS = 60_000;

const SHA256_BYTES = 32;
/** Reported as the free space while that is unknown. */
const ETCD_DEFAULT_QUOTA_BYTES = 2 ** 31;

/** Needs a login but no permission, as in etcd from 3.5.32 on. Applications call it to learn the version. */
export async function status(
  _: unknown,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.StatusResponse>>> {
  const cluster = call.node.cluster();
  const { memberId } = call.node.identity();
  // These counters are 0 until a node is bootstrapped or has joined. In etcd, they start at 1.
  const term = Math.max(1, cluster.term);
  return {
    header: responseHeader(call, { revision: Math.max(1, cluster.revision), term }),
    version: ETCD_VERSION.etcdserver,
    dbSize: cluster.storeBytes,
    dbSizeInUse: cluster.storeBytes,
    leader: cluster.leader,
    raftIndex: Math.max(1, cluster.commitIndex),
    raftTerm: term,
    raftAppliedIndex: Math.max(1, cluster.appliedIndex),
    errors: cluster.notReady === null ? [] : [`etcdserver: ${cluster.notReady}`],
    isLearner: cluster.members.some(({ id, isLearner }) => id === memberId && isLearner),
    storageVersion: ETCD_VERSION.etcdcluster,
    dbSizeQuota: cluster.quotaBytes ?? cluster.storeBytes + ETCD_DEFAULT_QUOTA_BYTES,
    downgradeInfo: { enabled: false },
  };
}

/** Lists the alarms. Clients cannot raise or clear alarms, because Quorate does both automatically. */
export async function alarm(
  { action, alarm: kind }: MessageOf<typeof schema.AlarmRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.AlarmResponse>>> {
  // As in etcd, every user may list them: `etcdctl endpoint health` does so.
  if (action !== 'GET') call.actions().requireObservePermission('Maintenance/Alarm');
  const cluster = call.node.cluster();
  const alarms = cluster.membersOutOfSpace.map((memberID) => ({ memberID, alarm: 'NOSPACE' as const }));
  if (action === UNKNOWN_VALUE) throw etcdError('invalidAlarm');
  if (action === 'ACTIVATE') {
    throw new EtcdError(GRPC.UNIMPLEMENTED, `etcdserver: a ${kind} alarm cannot be activated by a client`);
  }
  if (action === 'DEACTIVATE' && alarms.length > 0) throw etcdError('noSpace');
  return { header: responseHeader(call, cluster), alarms: kind === 'CORRUPT' ? [] : alarms };
}

/** Succeeds without doing anything, because Quorate reclaims the space of deleted data automatically. */
export async function defragment(
  _: unknown,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.HeaderResponse>>> {
  call.actions().requireObservePermission('Maintenance/Defragment');
  return {};
}

/** Returns a hash of all records at a revision. Every node computes the same hash for the same revision. */
export async function hashKv(
  { revision }: MessageOf<typeof schema.HashKVRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.HashKVResponse>>> {
  const at = revision > 0 ? revision : await currentRevision(call);
  const sum = createHash('sha256');
  const state = new RevisionReader(call, { at, isSerializable: false });
  for await (const page of state.pages(ALL_KEYS, ALL_RECORDS)) {
    for (const { key, value, createRevision, modRevision, version, lease } of page) {
      const numbers = [key.length, value.length, createRevision, modRevision, version, String(lease)];
      sum.update(JSON.stringify(numbers)).update(key).update(value);
    }
  }
  return {
    header: responseHeader(call, call.node.cluster()),
    hash: sum.digest().readUInt32BE(),
    hash_revision: at,
  };
}

export async function hash(
  _: unknown,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.HashResponse>>> {
  const { header, hash: value } = await hashKv({ revision: 0 }, call);
  return { header, hash: value };
}

/**
 * Streams a backup in Quorate's format. As in etcd, the last message has only the SHA-256 of the rest, which
 * `remaining_bytes` does not count.
 */
export async function snapshot(
  send: (response: PartialMessage<MessageOf<typeof schema.SnapshotResponse>>) => Promise<void>,
  call: CallContext,
): Promise<void> {
  const version = ETCD_VERSION.etcdcluster;
  await call.actions().saveSnapshot(SNAPSHOT_TIMEOUT_MS, async (blob, remaining) => {
    const isLast = remaining === 0;
    const data = isLast ? blob.subarray(0, -SHA256_BYTES) : blob;
    if (data.length > 0) {
      await send({ blob: data, remaining_bytes: isLast ? 0 : remaining - SHA256_BYTES, version });
    }
    if (isLast) await send({ blob: blob.subarray(-SHA256_BYTES), version });
    // `send` resolves even if the client has disconnected. Throw in that case, so that the node does not
    // record a successful backup.
    call.signal.throwIfAborted();
  });
}

export async function moveLeader(
  { targetID }: MessageOf<typeof schema.MoveLeaderRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.HeaderResponse>>> {
  call.actions().requireAdminPermission('transfer');
  const { leader, members } = call.node.cluster();
  if (leader !== call.node.identity().memberId) throw etcdError('notLeader');
  const target = members.find(({ id }) => id === targetID);
  if (target === undefined || target.isLearner || target.name === '') throw etcdError('badTransferee');
  await call.actions().transfer(target.name);
  return { header: responseHeader(call, call.node.cluster()) };
}
