import type { IncomingHttpHeaders } from 'node:http2';
import type { Writable } from 'node:stream';

import type { CallContext } from './contract/call-context.ts';
import { CallWriteTracker } from './contract/call-write-tracker.ts';
import { firstMetadataValue } from './contract/metadata.ts';
import type { CallerIdentity, ClusterActions, EtcdAdapterDeps } from './contract/node.ts';
import { parseGrpcTimeout } from './grpc/server.ts';
import type { NodeLink } from './link/node-link.ts';

/** Upper bound of a call's timeout. It equals etcd's timeout for a write: 5 s plus two election timeouts. */
const MAX_TIMEOUT_MS = 7_000;
const CLIENT_DISCONNECTED = new Error('the client has disconnected');

interface ActiveCallOptions {
  readonly node: EtcdAdapterDeps;
  readonly link: NodeLink;
  readonly sender: CallerIdentity;
  readonly headers: IncomingHttpHeaders;
  /**
   * The stream to which the response is written. It closes when the call is complete, canceled or
   * disconnected.
   */
  readonly response: Writable;
}

/** A call in progress, over gRPC or as JSON. */
export class ActiveCall implements CallContext {
  readonly node: EtcdAdapterDeps;
  readonly link: NodeLink;
  readonly actions: () => ClusterActions;
  readonly isAnonymous: boolean;
  readonly requiresLeader: boolean;
  readonly writes = new CallWriteTracker();
  readonly timeoutMs: number;
  readonly #response: Writable;
  #signal: AbortSignal | null = null;

  constructor({ node, link, sender, headers, response }: ActiveCallOptions) {
    this.node = node;
    this.link = link;
    this.actions = sender.actions;
    this.isAnonymous = sender.credential === '' && node.needsCredentials;
    // gRPC clients send the `hasleader` metadata as a plain header. JSON clients prefix it with
    // `grpc-metadata-`.
    this.requiresLeader =
      (firstMetadataValue(headers, 'hasleader') ?? firstMetadataValue(headers, 'grpc-metadata-hasleader')) ===
      'true';
    this.timeoutMs = Math.min(parseGrpcTimeout(headers) ?? MAX_TIMEOUT_MS, MAX_TIMEOUT_MS);
    this.#response = response;
  }

  /**
   * Aborts when the response stream closes. The signal is created on first use, because most calls do not
   * need it, and creating it costs as much as the rest of a call.
   */
  get signal(): AbortSignal {
    if (this.#signal !== null) return this.#signal;
    const controller = new AbortController();
    const gone = (): void => controller.abort(CLIENT_DISCONNECTED);
    if (this.#response.destroyed) gone();
    else this.#response.once('close', gone);
    this.#signal = controller.signal;
    return controller.signal;
  }
}
