import type { IncomingHttpHeaders } from 'node:http2';
import type { Writable } from 'node:stream';
import type { Call } from './contract/call.ts';
import type { ClusterActions, EtcdNode, Sender } from './contract/node.ts';
import { timeoutIn } from './grpc/server.ts';
import type { NodeLink } from './link/node-link.ts';

/** The longest time for a call. etcd has the same limit for a write: 5 s and two election timeouts. */
const TIMEOUT_MS_MAX = 7_000;
const GONE = new Error('the client has gone');

interface CallParts {
  readonly node: EtcdNode;
  readonly link: NodeLink;
  readonly sender: Sender;
  readonly headers: IncomingHttpHeaders;
  /** The stream for the response. It closes when the client no longer waits. */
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
    // The gateway has a prefix for what gRPC calls metadata.
    this.requiresLeader = (headers['hasleader'] ?? headers['grpc-metadata-hasleader']) === 'true';
    this.timeoutMs = Math.min(timeoutIn(headers) ?? TIMEOUT_MS_MAX, TIMEOUT_MS_MAX);
    this.#answer = answer;
  }

  /** Created on first use, because most calls do not need a signal, which costs as much as the rest of a call. */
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
