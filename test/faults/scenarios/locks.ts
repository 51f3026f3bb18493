/** Row 30: a client that was paused while it held a lock must not write after it resumes. */

import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { waitQueuePrefix } from '../../../src/wire/keys/wait-queue-keys.ts';
import { MAX_LATENESS_MS, putWith } from './lease-audit.ts';
import type { RecordedResponse } from './recorder.ts';
import type { Scenario } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

const PROGRAM = fileURLToPath(new URL('lock-holder.ts', import.meta.url));
const LOCK = 'one';
const WAIT_QUEUE = waitQueuePrefix('lock', LOCK);
const GUARDED = 'guarded/one';
const TTL_MS = 1_000;
const CALL_TIMEOUT_MS = 3_000;

export const holderPaused: Scenario = {
  row: 30,
  name: 'a lock holder is paused until its lease expires, then writes with its stale fencing token',
  guarantee:
    'another client acquires the lock within 2200 ms after the TTL; the stale write fails with FENCED',
  nodes: 3,
  needs: [],
  minOperations: 60,
  async run(context) {
    const client = context.client({ name: 'second', timeoutMs: CALL_TIMEOUT_MS, sessions: true });
    const db = await context.cluster.connect({ timeoutMs: CALL_TIMEOUT_MS });
    await using first = await Holder.start(context);
    const stale = await first.lock();
    const wrote = await first.write(stale, 'first');
    context.prove('the first holder wrote', () => wrote === null);

    first.pause();
    const pausedMs = context.now;
    const { id: lease } = await db.leases.grant({ ttlMs: 60_000 });
    const token = revisionOf(await client.ask({ type: 'write', operation: sequentialPut(lease) }));
    if (token === null || token <= stale) throw new Error(`token ${token} is not above ${stale}`);
    const write = guardedPut(token, 'second');
    while (revisionOf(await client.ask({ type: 'write', operation: write })) === null) {
      await context.sleep(20);
    }
    context.measureMs('another client held the lock after', context.now - pausedMs, {
      atMost: TTL_MS + MAX_LATENESS_MS,
    });

    first.resume();
    const rejection = await first.write(stale, 'stale');
    if (rejection !== 'FENCED') {
      context.addViolation(`a write with a stale token returned ${rejection ?? 'success'}`);
    }
    const entry = await db.get(GUARDED);
    if (entry?.text() !== 'second') context.addViolation(`guarded holds ${entry?.text() ?? 'nothing'}`);
    await client.close();
    await context.sleep(300);
  },
};

/**
 * Creates a sequential key for the lock. The client with the oldest existing sequential key holds the lock.
 */
function sequentialPut(lease: bigint): Operation {
  return { ...putWith(lease, Buffer.from(WAIT_QUEUE).toString()), sequential: true };
}

function revisionOf(heard: RecordedResponse): number | null {
  return heard.type === 'writeResponse' && heard.response.type === 'put' ? heard.response.revision : null;
}

function guardedPut(token: number, value: string): Operation {
  const fence = { waitQueue: WAIT_QUEUE, token };
  const put = { type: 'put', key: Buffer.from(GUARDED), value: Buffer.from(value) } as const;
  return { ...put, conditions: [], returnPrevious: false, fence };
}

/**
 * Runs lock-holder.ts and records its requests in the history. Their results are unknown; the log shows
 * them.
 */
class Holder implements AsyncDisposable {
  readonly #context: ScenarioContext;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #responses: AsyncIterator<string>;
  #lease = 0n;

  private constructor(context: ScenarioContext, child: ChildProcessWithoutNullStreams) {
    this.#context = context;
    this.#child = child;
    this.#responses = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  }

  static async start(context: ScenarioContext): Promise<Holder> {
    const url = `quorate://${context.cluster.nodes.map(({ client }) => client).join(',')}`;
    const child = spawn(process.execPath, [PROGRAM, url, LOCK, GUARDED, String(TTL_MS)]);
    const holder = new Holder(context, child);
    holder.#lease = BigInt(String((await holder.#response())['lease']));
    return holder;
  }

  /** Acquires the lock and returns its token. */
  async lock(): Promise<number> {
    this.#context.recordUnknown('first', { type: 'write', operation: sequentialPut(this.#lease) });
    this.#child.stdin.write('lock\n');
    return Number((await this.#response())['token']);
  }

  /** Returns the error code if the write was rejected, otherwise null. */
  async write(token: number, value: string): Promise<string | null> {
    this.#context.recordUnknown('first', { type: 'write', operation: guardedPut(token, value) });
    this.#child.stdin.write(`write ${value}\n`);
    const { code } = await this.#response();
    return typeof code === 'string' ? code : null;
  }

  pause(): void {
    this.#child.kill('SIGSTOP');
  }

  resume(): void {
    this.#child.kill('SIGCONT');
  }

  async #response(): Promise<Readonly<Record<string, unknown>>> {
    const next = await this.#responses.next();
    if (next.done === true) throw new Error('the lock holder exited');
    return JSON.parse(next.value);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
  }
}
