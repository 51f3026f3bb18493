/** Messages of the services `etcdserverpb.Cluster` and `etcdserverpb.Maintenance`. */
import { field, type MessageOf, message, optional, repeated } from '../protobuf/message.ts';
import { bool, bytes, enumOf, int64, string, uint32, uint64 } from '../protobuf/types.ts';
import { ResponseHeader } from './kv.ts';

export const Member = message({
  ID: field(1, uint64),
  name: field(2, string),
  peerURLs: repeated(3, string),
  clientURLs: repeated(4, string),
  isLearner: field(5, bool),
});
export type Member = MessageOf<typeof Member>;

export const MemberAddRequest = message({ peerURLs: repeated(1, string), isLearner: field(2, bool) });
export const MemberAddResponse = message({
  header: optional(1, ResponseHeader),
  member: optional(2, Member),
  members: repeated(3, Member),
});
export const MemberIdRequest = message({ ID: field(1, uint64) });
export const MemberUpdateRequest = message({ ID: field(1, uint64), peerURLs: repeated(2, string) });
export const MemberListRequest = message({ linearizable: field(1, bool) });
/** The response of `MemberList`, `MemberRemove`, `MemberUpdate` and `MemberPromote`. */
export const MembersResponse = message({ header: optional(1, ResponseHeader), members: repeated(2, Member) });

const ALARM = enumOf(['NONE', 'NOSPACE', 'CORRUPT']);
export const AlarmRequest = message({
  action: field(1, enumOf(['GET', 'ACTIVATE', 'DEACTIVATE'])),
  memberID: field(2, uint64),
  alarm: field(3, ALARM),
});
export const AlarmResponse = message({
  header: optional(1, ResponseHeader),
  alarms: repeated(2, message({ memberID: field(1, uint64), alarm: field(2, ALARM) })),
});

export const EmptyMessage = message({});
export const HeaderResponse = message({ header: optional(1, ResponseHeader) });

export const StatusResponse = message({
  header: optional(1, ResponseHeader),
  version: field(2, string),
  dbSize: field(3, int64),
  leader: field(4, uint64),
  raftIndex: field(5, int64),
  raftTerm: field(6, int64),
  raftAppliedIndex: field(7, int64),
  errors: repeated(8, string),
  dbSizeInUse: field(9, int64),
  isLearner: field(10, bool),
  storageVersion: field(11, string),
  dbSizeQuota: field(12, int64),
  downgradeInfo: optional(13, message({ enabled: field(1, bool), targetVersion: field(2, string) })),
});

export const HashResponse = message({ header: optional(1, ResponseHeader), hash: field(2, uint32) });
export const HashKVRequest = message({ revision: field(1, int64) });
export const HashKVResponse = message({
  header: optional(1, ResponseHeader),
  hash: field(2, uint32),
  compact_revision: field(3, int64),
  hash_revision: field(4, int64),
});

export const SnapshotResponse = message({
  header: optional(1, ResponseHeader),
  remaining_bytes: field(2, int64),
  blob: field(3, bytes),
  version: field(4, string),
});

export const MoveLeaderRequest = message({ targetID: field(1, uint64) });
