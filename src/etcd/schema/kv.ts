/**
 * Messages of the service `etcdserverpb.KV` and the package `mvccpb`. Field names and numbers are the same as
 * in etcd.
 */
import {
  field,
  type MessageOf,
  type MessageType,
  message,
  optional,
  recursiveMessage,
  repeated,
} from '../protobuf/message.ts';
import { bool, bytes, enumOf, id64, int64, uint64 } from '../protobuf/types.ts';
import { MAX_TXN_FIELDS } from '../protobuf/wire.ts';

export const ResponseHeader = message({
  cluster_id: field(1, uint64),
  member_id: field(2, uint64),
  revision: field(3, int64),
  raft_term: field(4, int64),
});
export type ResponseHeader = MessageOf<typeof ResponseHeader>;

export const KeyValue = message({
  key: field(1, bytes),
  create_revision: field(2, int64),
  mod_revision: field(3, int64),
  version: field(4, int64),
  value: field(5, bytes),
  lease: field(6, id64),
});
export type KeyValue = MessageOf<typeof KeyValue>;

export const Event = message({
  type: field(1, enumOf(['PUT', 'DELETE'])),
  kv: optional(2, KeyValue),
  prev_kv: optional(3, KeyValue),
});

export const RangeRequest = message({
  key: field(1, bytes),
  range_end: field(2, bytes),
  limit: field(3, int64),
  revision: field(4, int64),
  sort_order: field(5, enumOf(['NONE', 'ASCEND', 'DESCEND'])),
  sort_target: field(6, enumOf(['KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE'])),
  serializable: field(7, bool),
  keys_only: field(8, bool),
  count_only: field(9, bool),
  min_mod_revision: field(10, int64),
  max_mod_revision: field(11, int64),
  min_create_revision: field(12, int64),
  max_create_revision: field(13, int64),
});
export type RangeRequest = MessageOf<typeof RangeRequest>;

export const RangeResponse = message({
  header: optional(1, ResponseHeader),
  kvs: repeated(2, KeyValue),
  more: field(3, bool),
  count: field(4, int64),
});
export type RangeResponse = MessageOf<typeof RangeResponse>;

export const RangeStreamResponse = message({ range_response: optional(1, RangeResponse) });
export type RangeStreamResponse = MessageOf<typeof RangeStreamResponse>;

export const PutRequest = message({
  key: field(1, bytes),
  value: field(2, bytes),
  lease: field(3, id64),
  prev_kv: field(4, bool),
  ignore_value: field(5, bool),
  ignore_lease: field(6, bool),
});
export type PutRequest = MessageOf<typeof PutRequest>;

export const PutResponse = message({ header: optional(1, ResponseHeader), prev_kv: optional(2, KeyValue) });
export type PutResponse = MessageOf<typeof PutResponse>;

export const DeleteRangeRequest = message({
  key: field(1, bytes),
  range_end: field(2, bytes),
  prev_kv: field(3, bool),
});
export type DeleteRangeRequest = MessageOf<typeof DeleteRangeRequest>;

export const DeleteRangeResponse = message({
  header: optional(1, ResponseHeader),
  deleted: field(2, int64),
  prev_kvs: repeated(3, KeyValue),
});
export type DeleteRangeResponse = MessageOf<typeof DeleteRangeResponse>;

export const Compare = message({
  result: field(1, enumOf(['EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL'])),
  target: field(2, enumOf(['VERSION', 'CREATE', 'MOD', 'VALUE', 'LEASE'])),
  key: field(3, bytes),
  version: optional(4, int64),
  create_revision: optional(5, int64),
  mod_revision: optional(6, int64),
  value: optional(7, bytes),
  lease: optional(8, id64),
  range_end: field(64, bytes),
});
export type Compare = MessageOf<typeof Compare>;

/** One operation of a transaction. This is a `oneof`: only one of the fields is set. */
export interface RequestOp {
  readonly request_range: RangeRequest | undefined;
  readonly request_put: PutRequest | undefined;
  readonly request_delete_range: DeleteRangeRequest | undefined;
  readonly request_txn: TxnRequest | undefined;
}

export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

const RequestOp: MessageType<RequestOp> = recursiveMessage(() => ({
  request_range: optional(1, RangeRequest),
  request_put: optional(2, PutRequest),
  request_delete_range: optional(3, DeleteRangeRequest),
  request_txn: optional(4, TxnRequest),
}));

export const TxnRequest: MessageType<TxnRequest> = recursiveMessage(
  () => ({
    compare: repeated(1, Compare),
    success: repeated(2, RequestOp),
    failure: repeated(3, RequestOp),
  }),
  MAX_TXN_FIELDS,
);

/** The result of one operation of a transaction. This is a `oneof`: only one of the fields is set. */
export interface ResponseOp {
  readonly response_range: RangeResponse | undefined;
  readonly response_put: PutResponse | undefined;
  readonly response_delete_range: DeleteRangeResponse | undefined;
  readonly response_txn: TxnResponse | undefined;
}

export interface TxnResponse {
  readonly header: ResponseHeader | undefined;
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp[];
}

const ResponseOp: MessageType<ResponseOp> = recursiveMessage(() => ({
  response_range: optional(1, RangeResponse),
  response_put: optional(2, PutResponse),
  response_delete_range: optional(3, DeleteRangeResponse),
  response_txn: optional(4, TxnResponse),
}));

export const TxnResponse: MessageType<TxnResponse> = recursiveMessage(() => ({
  header: optional(1, ResponseHeader),
  succeeded: field(2, bool),
  responses: repeated(3, ResponseOp),
}));

export const CompactionRequest = message({ revision: field(1, int64), physical: field(2, bool) });
export const CompactionResponse = message({ header: optional(1, ResponseHeader) });
