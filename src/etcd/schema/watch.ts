/** Messages of the service `etcdserverpb.Watch`. */
import { field, type MessageOf, message, optional, repeated } from '../protobuf/message.ts';
import { bool, bytes, enumOf, id64, int64, string } from '../protobuf/types.ts';
import { Event, ResponseHeader } from './kv.ts';

export const WatchCreateRequest = message({
  key: field(1, bytes),
  range_end: field(2, bytes),
  start_revision: field(3, int64),
  progress_notify: field(4, bool),
  filters: repeated(5, enumOf(['NOPUT', 'NODELETE'])),
  prev_kv: field(6, bool),
  watch_id: field(7, id64),
  fragment: field(8, bool),
});
export type WatchCreateRequest = MessageOf<typeof WatchCreateRequest>;

/** A request in a watch stream. This is a `oneof`: only one of the fields is set. */
export const WatchRequest = message({
  create_request: optional(1, WatchCreateRequest),
  cancel_request: optional(2, message({ watch_id: field(1, id64) })),
  progress_request: optional(3, message({})),
});

export type WatchRequest = MessageOf<typeof WatchRequest>;

export const WatchResponse = message({
  header: optional(1, ResponseHeader),
  watch_id: field(2, id64),
  created: field(3, bool),
  canceled: field(4, bool),
  compact_revision: field(5, int64),
  cancel_reason: field(6, string),
  fragment: field(7, bool),
  events: repeated(11, Event),
});
export type WatchResponse = MessageOf<typeof WatchResponse>;
