import type { IncomingHttpHeaders } from 'node:http2';
import type { Writable } from 'node:stream';
import type { Call } from './contract/call.ts';
import type { ClusterActions, EtcdNode, Sender } from './contract/node.ts';
import { timeoutIn } from './grpc/server.ts';
import type { NodeLink } from './link/node-link.ts';

/** Upper bound of a call's timeout. It equals etcd's timeout for a write: 5 s plus two election timeouts. */
const TIMEOUT_MS_MAX = 7_000;
const GONE = new Error('the client has gone');

interface CallParts {
  readonly node: EtcdNode;
  readonly link: NodeLink;
  readonly sender: Sender;
  readonly headers: IncomingHttpHeaders;
  /** The stream to which the response is written. It closes when the call is complete, cancelled or disconnected. */
  readonly answer: Writable;
}

/** A call in progress, over gRPC or as JSON. */
export class OpenCall implements Call {
  readonly node: EtcdNode;
  readonly link: NodeLink;
  readonly actions: () => ClusterActions;
  readonly requiresLeader: boolean;
  readonly timeoutMs: number;
  readonly #answer: Writable;
  #signal: AbortSignal | null = null;

  constructor({ node, link, sender, headers, answer }: CallParts) {
    this.node = node;
    this.link = link;
    this.actions = sender.actions;
    // gRPC clients send the `hasleader` metadata as a plain header. JSON clients prefix it with `grpc-metadata-`.
    this.requiresLeader = (headers['hasleader'] ?? headers['grpc-metadata-hasleader']) === 'true';
    this.timeoutMs = Math.min(timeoutIn(headers) ?? TIMEOUT_MS_MAX, TIMEOUT_MS_MAX);
    this.#answer = answer;
  }

  /**
   * Aborts when the response stream closes. The signal is created on first use, because most calls do not need it, and
   * creating it costs as much as the rest of a call.
   */
  get signal(): AbortSignal {
    if (this.#signal !== null) return this.#signal;
    const controller = new AbortController();
    const gone = (): void => controller.abort(GONE);
    if (this.#answer.destroyed) gone();
    else this.#answer.once('close', gone);
    this.#signal = controller.signal;
    return controller.signal;
  }
}
