import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { WatchParams } from '../../../src/client/engine/state/open-watch.ts';
import type { ClientMessage, ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { readLevelName } from '../../../src/wire/messages/read-level.ts';
import { EngineFixture, type EngineFixtureOptions, nodeAt, topology } from './engine-fixture.ts';
import { failedResponse, LIMITS } from './scripted-node.ts';

const STEP_MS = 0.5;

interface Node {
  roundTripMs: number;
  isUp: boolean;
  revision: number;
  maxWatches: number;
  requests: number;
  /** How long the client waits for the response to a read. */
  readMs: number;
}

/**
 * A client and three nodes at a distance. The leader n1 is at a:1. The nodes answer everything except writes,
 * and reads only if `readMs` is set.
 */
export class Sites {
  readonly fixture: EngineFixture;
  readonly a: Node;
  readonly b: Node;
  readonly c: Node;
  /** The node and the first revision of every watch request. */
  readonly watchRequests: string[] = [];
  readonly #nodes: ReadonlyMap<string, Node>;
  readonly #watchIds = new Map<number, Set<number>>();
  #inTransit: { at: number; connection: number; message: ServerMessage }[] = [];

  constructor([a, b, c]: readonly [number, number, number], options: EngineFixtureOptions = {}) {
    const usual = { isUp: true, revision: 0, maxWatches: Infinity, requests: 0, readMs: Infinity };
    this.a = { ...usual, roundTripMs: a };
    this.b = { ...usual, roundTripMs: b };
    this.c = { ...usual, roundTripMs: c };
    this.#nodes = new Map(Object.entries({ 'a:1': this.a, 'b:1': this.b, 'c:1': this.c }));
    this.fixture = new EngineFixture(options);
    this.fixture.submit({ kind: 'connect' });
    this.pass(100);
  }

  pass(ms: number): void {
    const { fixture } = this;
    for (const until = fixture.now + ms; fixture.now < until;) {
      for (const { address, connection } of fixture.dials.splice(0)) {
        if (this.#nodes.get(address)?.isUp === true) fixture.engine.opened(connection, fixture.now);
        else fixture.disconnect(address);
        fixture.drain();
      }
      this.#receiveAll();
      fixture.now += STEP_MS;
      const due = this.#inTransit.filter(({ at }) => at <= fixture.now);
      this.#inTransit = this.#inTransit.filter(({ at }) => at > fixture.now);
      for (const { connection, message } of due) fixture.engine.received(connection, [message], fixture.now);
      if (due.length > 0 || fixture.wakeAt <= fixture.now) fixture.drain();
    }
  }

  #receiveAll(): void {
    for (const address of this.fixture.connections.keys()) {
      for (const message of this.fixture.framesTo(address).flat()) this.#receive(address, message);
    }
  }

  #receive(address: string, message: ClientMessage): void {
    const node = this.#nodes.get(address);
    if (node === undefined || !node.isUp) return;
    const connection = this.fixture.connection(address);
    const watchIds = this.#watchIds.get(connection) ?? new Set();
    this.#watchIds.set(connection, watchIds);
    const { revision } = node;
    const say = (response: ServerMessage, afterMs = node.roundTripMs): void =>
      void this.#inTransit.push({ at: this.fixture.now + afterMs, connection, message: response });
    const welcome = { protocol: 1, clusterId: 'c1', topology: topology(1, 'n1'), limits: LIMITS };
    if (message.type === 'hello') {
      say({ type: 'welcome', originalClusters: [], ...welcome, nodeId: nodeAt(address), revision });
    }
    if (message.type === 'ping') say({ type: 'pong', nonce: message.nonce, revision });
    if (message.type === 'requestProgress') say({ type: 'progress', id: message.id, revision });
    if (message.type === 'read' || message.type === 'write') node.requests += 1;
    if (message.type === 'read' && message.query.type === 'get') {
      const result = { type: 'get', records: message.query.keys.map(() => null) } as const;
      const level = readLevelName(message.level);
      say({ type: 'readResponse', id: message.id, term: 1, revision, level, ageMs: 0, result }, node.readMs);
    }
    if (message.type === 'cancel') watchIds.delete(message.id);
    if (message.type !== 'watch') return;
    this.watchRequests.push(`${nodeAt(address)} from ${message.from}`);
    if (watchIds.size >= node.maxWatches) return say(failedResponse(message.id, 'OVERLOADED'));
    watchIds.add(message.id);
    say({ type: 'progress', id: message.id, revision: message.from - 1 });
  }

  reportDisk(address: string, health: 'degraded' | 'healthy'): void {
    const isDiskDegraded = health === 'degraded';
    this.fixture.receive(address, { type: 'topology', topology: { ...topology(1, 'n1'), isDiskDegraded } });
  }

  /** Sends twelve requests at once, and returns how many each node gets. */
  spread(request: RequestPayload): readonly number[] {
    for (const node of this.#nodes.values()) node.requests = 0;
    const ids = Array.from({ length: 12 }, () => this.fixture.submit(request));
    this.#receiveAll();
    for (const id of ids) this.fixture.engine.abort(id, null);
    this.fixture.drain();
    return [...this.#nodes.values()].map(({ requests }) => requests);
  }

  /**
   * Opens watches whose nodes may stay silent for a long time, and returns a function that names their nodes.
   */
  watch(count = 1, terms: Partial<WatchParams> = {}): () => string {
    const { fixture } = this;
    const ids = Array.from({ length: count }, () => fixture.watch({ progressMs: 60_000, ...terms }));
    const nodeOf = (id: number): string => fixture.engine.watches.status(id, fixture.now)?.node ?? 'none';
    return () => ids.map(nodeOf).toSorted().join();
  }
}
