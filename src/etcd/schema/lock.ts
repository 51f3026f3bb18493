/** Messages of the services `v3lockpb.Lock` and `v3electionpb.Election`. */
import { field, message, optional } from '../protobuf/message.ts';
import { bytes, id64, int64 } from '../protobuf/types.ts';
import { KeyValue, ResponseHeader } from './kv.ts';

export const LockRequest = message({ name: field(1, bytes), lease: field(2, id64) });
export const LockResponse = message({ header: optional(1, ResponseHeader), key: field(2, bytes) });

export const UnlockRequest = message({ key: field(1, bytes) });
export const UnlockResponse = message({ header: optional(1, ResponseHeader) });

/** Identifies a candidate in an election by its key. `rev` is the create revision of that key. */
export const LeaderKey = message({
  name: field(1, bytes),
  key: field(2, bytes),
  rev: field(3, int64),
  lease: field(4, id64),
});

export const CampaignRequest = message({
  name: field(1, bytes),
  lease: field(2, id64),
  value: field(3, bytes),
});
export const CampaignResponse = message({
  header: optional(1, ResponseHeader),
  leader: optional(2, LeaderKey),
});

export const ProclaimRequest = message({ leader: optional(1, LeaderKey), value: field(2, bytes) });
export const ProclaimResponse = message({ header: optional(1, ResponseHeader) });

export const LeaderRequest = message({ name: field(1, bytes) });
export const LeaderResponse = message({ header: optional(1, ResponseHeader), kv: optional(2, KeyValue) });

export const ResignRequest = message({ leader: optional(1, LeaderKey) });
export const ResignResponse = message({ header: optional(1, ResponseHeader) });
