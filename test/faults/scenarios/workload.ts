/**
 * The clients' operations during the faults: puts, conditional puts, increments, deletes, gets and scans of
 * few keys, with unique values and at a fixed rate. One client uses only one node each, so that a
 * disconnected node gets requests all the time and must reject them. A few clients choose their nodes with
 * the SDK and use sessions, as real programs do.
 */
import type { Bytes, Condition, Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { prefixRange } from '../../../src/wire/keys/ranges.ts';
import type { FaultableCluster } from '../../support/faults/faultable-cluster.ts';
import type { RecordedRequest, RecordedResponse, Recorder } from './recorder.ts';
import { RecordingClient } from './recording-client.ts';

export interface WorkloadOptions {
  /** Operations per second of each client, as long as its requests are answered quickly. */
  readonly rate: number;
  /** The number of clients that choose their node. */
  readonly roaming: number;
  /** Adds a client at each node that only reads, so that slowly rejected writes do not delay it. */
  readonly readers: boolean;
  /** The size of each value. It begins with its unique part. */
  readonly valueBytes: number;
  readonly timeoutMs: number;
  /** Stands before every key. @default '' */
  readonly prefix?: string;
}

export const USUAL_LOAD: WorkloadOptions = {
  rate: 20,
  roaming: 3,
  readers: false,
  valueBytes: 16,
  timeoutMs: 2_500,
};

/** Few keys, so that clients affect each other. Two groups, so that a scan does not affect all clients. */
const KEYS = ['a/1', 'a/2', 'b/1', 'b/2'];
const COUNTERS = ['n/1', 'n/2'];
const PREFIXES = ['a/', 'b/'];

export class Workload {
  readonly #clients: readonly RecordingClient[];
  readonly #lanes: readonly Promise<void>[];
  #running = true;

  constructor(
    cluster: Pick<FaultableCluster, 'nodes'>,
    recorder: Recorder,
    options: WorkloadOptions = USUAL_LOAD,
  ) {
    const { nodes } = cluster;
    const { timeoutMs, roaming, readers } = options;
    const pinned = nodes.map((node) => ({ name: `at-${node.id}`, pinnedTo: node, nodes, timeoutMs }));
    const free = Array.from({ length: roaming }, (_, place) => ({
      name: `free-${place + 1}`,
      pinnedTo: null,
      nodes,
      timeoutMs,
      sessions: true,
    }));
    const reading = readers ? pinned.map((client) => ({ ...client, name: `reads-${client.name}` })) : [];
    this.#clients = [...pinned, ...free, ...reading].map((client) => new RecordingClient(client, recorder));
    const writers = pinned.length + free.length;
    this.#lanes = this.#clients.map((client, place) => {
      const script = new Script(place, place < writers ? 0 : FIRST_READ, options);
      return this.#run(client, script, options.rate);
    });
  }

  /** Each client ends after its current operation. */
  async stop(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#lanes);
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  async #run(client: RecordingClient, script: Script, rate: number): Promise<void> {
    const periodMs = 1_000 / rate;
    let dueAtMs = performance.now() + Math.random() * periodMs;
    while (this.#running) {
      await pauseMs(dueAtMs - performance.now());
      // Missed operations are not made up for. A client that was delayed continues at its normal rate.
      dueAtMs = Math.max(dueAtMs, performance.now() - periodMs) + periodMs;
      script.heard(await client.ask(script.next()));
    }
  }
}

/** Of the hundred possible draws, those from here on are reads. */
const FIRST_READ = 55;

/** Chooses the next operation of one client, using earlier responses. */
class Script {
  readonly #place: number;
  readonly #from: number;
  readonly #valueBytes: number;
  readonly #prefix: string;
  readonly #seen = new Map<string, number>();
  #key: Bytes | null = null;
  #count = 0;

  /** `from`: the first of the hundred draws that are allowed. */
  constructor(place: number, from: number, { valueBytes, prefix = '' }: WorkloadOptions) {
    this.#place = place;
    this.#from = from;
    this.#valueBytes = valueBytes;
    this.#prefix = prefix;
  }

  next(): RecordedRequest {
    this.#count += 1;
    const key = this.#pick(KEYS);
    this.#key = key;
    const draw = this.#from + Math.random() * (100 - this.#from);
    if (draw < 25) return this.#put(key, []);
    if (draw < 40) return this.#put(key, this.#conditions(key));
    if (draw < 50) {
      return write({ type: 'increment', key: this.#pick(COUNTERS), by: BigInt(1 + this.#place) });
    }
    if (draw < FIRST_READ) {
      return write({
        type: 'delete',
        target: { start: key, end: null },
        conditions: [],
        returnPrevious: true,
      });
    }
    if (draw < 85) return read({ type: 'get', keys: [key] });
    if (draw < 93) return read({ type: 'get', keys: [this.#pick(COUNTERS)] });
    return read({
      type: 'scan',
      range: prefixRange(this.#pick(PREFIXES)),
      limit: 0,
      reverse: false,
      keysOnly: false,
      countOnly: false,
    });
  }

  heard(response: RecordedResponse): void {
    if (this.#key === null) return;
    const revision = revisionIn(response);
    if (revision !== null) this.#seen.set(String(this.#key), revision);
  }

  #pick(keys: readonly string[]): Bytes {
    return bytes(this.#prefix + pick(keys));
  }

  #put(key: Bytes, conditions: readonly Condition[]): RecordedRequest {
    const value = bytes(`${this.#place}-${this.#count} `.padEnd(this.#valueBytes, '.'));
    return write({ type: 'put', key, value, conditions, returnPrevious: this.#count % 4 === 0 });
  }

  #conditions(key: Bytes): readonly Condition[] {
    const modRevision = this.#seen.get(String(key));
    return modRevision === undefined ? [{ type: 'absent' }] : [{ type: 'revision', modRevision }];
  }
}

/** The revision of the key's record, according to the response. */
function revisionIn(response: RecordedResponse): number | null {
  if (response.type === 'writeResponse' && response.response.type === 'put') {
    return response.response.revision;
  }
  if (response.type !== 'readResponse' || response.response.result.type !== 'get') return null;
  return response.response.result.records[0]?.modRevision ?? null;
}

function write(operation: Operation): RecordedRequest {
  return { type: 'write', operation };
}

function read(query: Extract<RecordedRequest, { type: 'read' }>['query']): RecordedRequest {
  return { type: 'read', query, level: 'linearizable', minRevision: 0 };
}

function pick<T>(items: readonly T[]): T {
  const item = items[Math.floor(Math.random() * items.length)];
  if (item === undefined) throw new Error('nothing to choose from');
  return item;
}

function bytes(text: string): Bytes {
  return new TextEncoder().encode(text);
}

async function pauseMs(ms: number): Promise<void> {
  if (ms > 0) await new Promise((resolve) => setTimeout(resolve, ms));
}
