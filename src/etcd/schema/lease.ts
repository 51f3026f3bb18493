/** Messages of the service `etcdserverpb.Lease`. TTLs are in seconds. */
import { field, message, optional, repeated } from '../protobuf/message.ts';
import { bool, bytes, id64, int64, string } from '../protobuf/types.ts';
import { ResponseHeader } from './kv.ts';

export const LeaseGrantRequest = message({ TTL: field(1, int64), ID: field(2, id64) });
export const LeaseGrantResponse = message({
  header: optional(1, ResponseHeader),
  ID: field(2, id64),
  TTL: field(3, int64),
  error: field(4, string),
});

export const LeaseRevokeRequest = message({ ID: field(1, id64) });
export const LeaseRevokeResponse = message({ header: optional(1, ResponseHeader) });

export const LeaseKeepAliveRequest = message({ ID: field(1, id64) });
export const LeaseKeepAliveResponse = message({
  header: optional(1, ResponseHeader),
  ID: field(2, id64),
  TTL: field(3, int64),
});

export const LeaseTimeToLiveRequest = message({ ID: field(1, id64), keys: field(2, bool) });
export const LeaseTimeToLiveResponse = message({
  header: optional(1, ResponseHeader),
  ID: field(2, id64),
  TTL: field(3, int64),
  grantedTTL: field(4, int64),
  keys: repeated(5, bytes),
});

export const LeaseLeasesRequest = message({});
export const LeaseLeasesResponse = message({
  header: optional(1, ResponseHeader),
  leases: repeated(2, message({ ID: field(1, id64) })),
});
