/**
 * A client that watches a key range and records all notifications, which invariants/service/watches.ts checks
 * after the run. The client speaks the wire protocol directly instead of using the SDK. It can therefore
 * switch nodes at random, and delay the flow-control messages ("credit") that let a node send more. After
 * each reconnect it resumes after the last revision that it received completely.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import type { KeyRange, Revision } from '../../../src/kv/contract/operation-and-query-types.ts';
import { isBytes } from '../../../src/wire/bytes/is-bytes.ts';
import { MAX_SERVER_FRAME_BYTES } from '../../../src/wire/defaults.ts';
import { decodeServerFrame, encodeClientMessages } from '../../../src/wire/messages/client-codec.ts';
import type { ClientMessage, ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import type { WireWatchEvent } from '../../../src/wire/messages/watch-events.ts';
import { decodeWatchEvents } from '../../../src/wire/messages/watch-events.ts';
import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import { CLIENT_PROTOCOL } from '../../../src/wire/versions.ts';
import { InvariantViolation } from '../invariants/model/invariant.ts';
import { formatEvents, type WatchHistory, type WatchNotification } from '../invariants/service/watches.ts';
import type { SimulatedSocket } from '../network/simulated-socket.ts';
import type { HistorySink } from './recording/call-recorder.ts';
import type { ClientContext } from './recording/simulated-client.ts';
import { ClientHost } from './recording/simulated-client.ts';
import { randomRange, randomSetKey, SET_KEY_RANGE, singleKey } from './requests/keys.ts';

type EventsMessage = Extract<ServerMessage, { type: 'events' }>;

const EVERYTHING: KeyRange = { start: new Uint8Array(0), end: new Uint8Array(0) };
const LIMITS = { maxFrameBytes: MAX_SERVER_FRAME_BYTES };
const WATCH = 1;
const PING_MS = 400;
/** After this long without a message, the watcher reconnects to a randomly chosen node. */
const MAX_SILENCE_MS = 2_000;
const RETRY_MS = 100;
/**
 * The flow-control windows that a watcher picks from, in bytes: enough for one event, a few events, or all
 * events.
 */
const CREDITS = [1, 300, 100_000] as const;
const MAX_CREDIT_DELAY_MS = 1_500;
const LATE_PERCENT = 10;
const MOVE_PERCENT = 5;
const NARROW_PERCENT = 30;

interface WatchClientParts {
  readonly host: string;
  readonly endpoints: readonly string[];
  readonly world: ClientContext;
  readonly draws: RandomStream;
  readonly recording: Pick<HistorySink, 'fail'>;
}

export class WatchClient implements WatchHistory {
  readonly watcher: string;
  readonly range: KeyRange;
  readonly filter: WatchHistory['filter'];
  readonly previous: boolean;
  readonly notifications: WatchNotification[] = [];
  readonly #endpoints: readonly string[];
  readonly #machine: ClientHost;
  readonly #world: ClientContext;
  readonly #draws: RandomStream;
  readonly #recording: WatchClientParts['recording'];
  readonly #creditBytes: number;
  readonly #progressMs: number;
  #socket: SimulatedSocket | null = null;
  #lastReceivedAt = 0;
  /** The first revision that the watcher has not received yet. A new connection resumes from here. */
  #next: Revision = 1;
  /** Buffers the events of a revision that is split over several messages, until the last message arrives. */
  #parts: WireWatchEvent[] = [];
  #working = false;

  constructor({ host, endpoints, world, draws, recording }: WatchClientParts) {
    this.watcher = host;
    const narrow = draws.pick([() => singleKey(randomSetKey(draws)), () => randomRange(draws)]);
    this.range = draws.chance(NARROW_PERCENT) ? narrow() : draws.pick([EVERYTHING, SET_KEY_RANGE]);
    this.filter = draws.pick(['all', 'all', 'puts', 'deletes'] as const);
    this.previous = draws.chance(50);
    this.#creditBytes = draws.pick(CREDITS);
    this.#progressMs = draws.pick([0, 100, 1_000]);
    this.#endpoints = endpoints;
    this.#world = world;
    this.#draws = draws;
    this.#recording = recording;
    this.#machine = new ClientHost(host, world.kernel, { followsStream: true });
    this.notifications.push({ type: 'from', revision: this.#next });
  }

  /**
   * The number of revisions that the watcher has received. A revision that was received twice counts twice.
   */
  get revisionCount(): number {
    return this.notifications.filter(({ type }) => type === 'batch').length;
  }

  start(): void {
    this.#working = true;
    this.#connectToRandomNode();
    this.#schedulePing();
  }

  /**
   * Stops switching nodes at random and stops delaying flow-control credit, so that the watcher catches up.
   */
  stop(): void {
    this.#working = false;
  }

  #runAfterDelay(delayMs: number, task: () => void): void {
    this.#world.kernel.schedule(delayMs, () => this.#machine.run(task));
  }

  #schedulePing(): void {
    this.#runAfterDelay(PING_MS, () => {
      const isSilent = this.#world.kernel.now() - this.#lastReceivedAt > MAX_SILENCE_MS;
      if (isSilent || (this.#working && this.#draws.chance(MOVE_PERCENT))) this.#connectToRandomNode();
      else this.#send({ type: 'ping', nonce: 0 });
      this.#schedulePing();
    });
  }

  #connectToRandomNode(): void {
    this.#socket?.close();
    this.#parts = [];
    this.#lastReceivedAt = this.#world.kernel.now();
    const socket = this.#world.network.dial(this.#machine, parseEndpoint(this.#draws.pick(this.#endpoints)));
    this.#socket = socket;
    socket.on('open', () => this.#sendHello(socket));
    socket.on('message', (data) => {
      if (socket === this.#socket && isBytes(data)) this.#onFrame(data);
    });
    socket.on('error', () => {});
    socket.on('close', () => this.#onClose(socket));
  }

  #onClose(socket: SimulatedSocket): void {
    if (socket !== this.#socket) return;
    this.#socket = null;
    this.#runAfterDelay(RETRY_MS, () => {
      if (this.#socket === null) this.#connectToRandomNode();
    });
  }

  #sendHello(socket: SimulatedSocket): void {
    if (socket !== this.#socket) return;
    const { min: minProtocol, max: maxProtocol } = CLIENT_PROTOCOL;
    this.#send({ type: 'hello', minProtocol, maxProtocol, client: this.watcher, clusterId: null });
    const { range, filter, previous } = this;
    const how = { from: this.#next, progressMs: this.#progressMs, creditBytes: this.#creditBytes };
    this.#send({ type: 'watch', id: WATCH, range, filter, previous, ...how });
  }

  #send(message: ClientMessage): void {
    if (this.#socket?.isOpen === true) this.#socket.send(encodeClientMessages([message]));
  }

  #onFrame(frame: Uint8Array): void {
    this.#lastReceivedAt = this.#world.kernel.now();
    const decoded = decodeServerFrame(frame, LIMITS);
    if (!decoded.ok) return this.#fail(`received a message that it cannot decode: ${decoded.reason}`);
    for (const message of decoded.value) {
      if (message.type === 'events') this.#onEvents(message);
      else if (message.type === 'progress') this.#onProgress(message.revision);
      else if (message.type === 'failed' || message.type === 'goodbye') return this.#onWatchEnded(message);
    }
  }

  #onEvents({ revision, more, events }: EventsMessage): void {
    const decoded = decodeWatchEvents(events, LIMITS);
    if (!decoded.ok) return this.#fail(`received events that it cannot decode: ${decoded.reason}`);
    this.#parts.push(...decoded.value);
    this.#grantCredit(events.length);
    if (more) return;
    this.notifications.push({ type: 'batch', revision, events: formatEvents(this.#parts, this.previous) });
    this.#parts = [];
    this.#next = revision + 1;
  }

  #onProgress(revision: Revision): void {
    if (this.#parts.length > 0) {
      this.#fail(`was notified of progress up to ${revision} in the middle of a revision`);
    }
    this.notifications.push({ type: 'through', revision });
    this.#next = Math.max(this.#next, revision + 1);
  }

  #grantCredit(bytes: number): void {
    const socket = this.#socket;
    const delayMs =
      this.#working && this.#draws.chance(LATE_PERCENT) ? this.#draws.below(MAX_CREDIT_DELAY_MS) : 0;
    this.#runAfterDelay(delayMs, () => {
      if (socket === this.#socket) this.#send({ type: 'credit', id: WATCH, bytes });
    });
  }

  #onWatchEnded(message: Extract<ServerMessage, { type: 'failed' | 'goodbye' }>): void {
    if (message.type === 'failed' && message.code === 'COMPACTED') {
      const compactRevision = message.details.compactRevision ?? 0;
      if (compactRevision <= this.#next) {
        this.#fail(
          `received the error that ${this.#next} is compacted, but the compact revision is ${compactRevision}`,
        );
      }
      this.#next = compactRevision;
      this.notifications.push({ type: 'from', revision: compactRevision });
    }
    this.#socket?.close();
    this.#socket = null;
    this.#runAfterDelay(RETRY_MS, () => {
      if (this.#socket === null) this.#connectToRandomNode();
    });
  }

  #fail(detail: string): void {
    const { kernel } = this.#world;
    this.#recording.fail(
      new InvariantViolation(
        // Guarantees: SAFETY-6, WATCH-1
        'watches report each revision once and in order',
        null,
        kernel.now(),
        `${this.watcher} ${detail}`,
      ),
    );
  }
}
