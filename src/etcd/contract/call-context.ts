/** The context that the handler of an etcd method receives for each call, whether over gRPC or JSON. */

import type { NodeLink } from '../link/node-link.ts';
import type { PartialMessage } from '../protobuf/message.ts';
import type { ResponseHeader } from '../schema/kv.ts';
import type { CallWriteTracker } from './call-write-tracker.ts';
import type { ClusterActions, EtcdAdapterDeps } from './node.ts';

export interface CallContext {
  readonly node: EtcdAdapterDeps;
  /** The in-process connection over which this client's reads, writes and watches are sent to the node. */
  readonly link: NodeLink;
  readonly actions: () => ClusterActions;
  /** True if the cluster needs a login and the client has none; see anonymous-paths.ts. */
  readonly isAnonymous: boolean;
  /**
   * True if the client wants the call to fail as soon as the node has no leader (etcd's `hasleader`
   * metadata).
   */
  readonly requiresLeader: boolean;
  readonly writes: CallWriteTracker;
  /** The timeout, in milliseconds, of each request that this call sends to the node. */
  readonly timeoutMs: number;
  /** Aborts when the call is over: it has completed, or the client has canceled it or disconnected. */
  readonly signal: AbortSignal;
}

/** Builds etcd's response header: the cluster id, this node's member id, the revision and the Raft term. */
export function responseHeader(
  { node }: Pick<CallContext, 'node'>,
  { revision, term }: { readonly revision: number; readonly term: number },
): PartialMessage<ResponseHeader> {
  const { clusterId, memberId } = node.identity();
  return { cluster_id: clusterId, member_id: memberId, revision, raft_term: term };
}
