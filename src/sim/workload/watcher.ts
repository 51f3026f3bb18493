/**
 * A client that watches a key range and records all notifications, which laws/service/watches.ts checks after the run.
 * The client speaks the wire protocol directly instead of using the SDK. It can therefore switch nodes at random, and
 * delay the flow-control messages ("credit") that let a node send more. After each reconnect it resumes after the last
 * revision that it received completely.
 */
import type { KeyRange, Revision } from '../../kv/contract/operation.ts';
import { decodeServerFrame, encodeClientMessages } from '../../wire/messages/client-codec.ts';
import type { ClientMessage, ServerMessage } from '../../wire/messages/client-protocol.ts';
import { SERVER_FRAME_BYTES_MAX } from '../../wire/defaults.ts';
import { parseEndpoint } from '../../wire/names/endpoints.ts';
import { CLIENT_PROTOCOL } from '../../wire/versions.ts';
import { decodeWatchEvents } from '../../wire/messages/watch-events.ts';
import type { WatchEvent } from '../../wire/messages/watch-events.ts';
import type { RandomStream } from '../kernel/random.ts';
import { LawBroken } from '../laws/model/law.ts';
import { type WatchSight, type WatchStory, wordsOf } from '../laws/service/watches.ts';
import type { SimulatedSocket } from '../network/simulated-socket.ts';
import { anyRange, member, one, SET } from './requests/keys.ts';
import type { Recording } from './recording/recorded-caller.ts';
import { ClientMachine } from './recording/simulated-client.ts';
import type { ClientWorld } from './recording/simulated-client.ts';

type Events = Extract<ServerMessage, { type: 'events' }>;

const EVERYTHING: KeyRange = { start: new Uint8Array(0), end: new Uint8Array(0) };
const LIMITS = { frameBytesMax: SERVER_FRAME_BYTES_MAX };
const WATCH = 1;
const LOOK_MS = 400;
/** After this long without a message, the watcher reconnects to a randomly chosen node. */
const SILENCE_MS_MAX = 2_000;
const RETRY_MS = 100;
/** The flow-control windows that a watcher picks from, in bytes: enough for one event, a few events, or all events. */
const CREDITS = [1, 300, 100_000] as const;
const PAY_MS_MAX = 1_500;
const LATE_PERCENT = 10;
const MOVE_PERCENT = 5;
const NARROW_PERCENT = 30;

interface WatcherParts {
  readonly host: string;
  readonly endpoints: readonly string[];
  readonly world: ClientWorld;
  readonly draws: RandomStream;
  readonly recording: Pick<Recording, 'broken'>;
}

export class Watcher implements WatchStory {
  readonly watcher: string;
  readonly range: KeyRange;
  readonly filter: WatchStory['filter'];
  readonly previous: boolean;
  readonly sights: WatchSight[] = [];
  readonly #endpoints: readonly string[];
  readonly #machine: ClientMachine;
  readonly #world: ClientWorld;
  readonly #draws: RandomStream;
  readonly #recording: WatcherParts['recording'];
  readonly #creditBytes: number;
  readonly #progressMs: number;
  #socket: SimulatedSocket | null = null;
  #heardAt = 0;
  /** The first revision that the watcher has not received yet. A new connection resumes from here. */
  #next: Revision = 1;
  /** Buffers the events of a revision that is split over several messages, until the last message arrives. */
  #parts: WatchEvent[] = [];
  #working = false;

  constructor({ host, endpoints, world, draws, recording }: WatcherParts) {
    this.watcher = host;
    const narrow = draws.pick([() => one(member(draws)), () => anyRange(draws)]);
    this.range = draws.chance(NARROW_PERCENT) ? narrow() : draws.pick([EVERYTHING, SET]);
    this.filter = draws.pick(['all', 'all', 'puts', 'deletes'] as const);
    this.previous = draws.chance(50);
    this.#creditBytes = draws.pick(CREDITS);
    this.#progressMs = draws.pick([0, 100, 1_000]);
    this.#endpoints = endpoints;
    this.#world = world;
    this.#draws = draws;
    this.#recording = recording;
    this.#machine = new ClientMachine(host, world.kernel, { followsStream: true });
    this.sights.push({ type: 'from', revision: this.#next });
  }

  /** The number of revisions that the watcher has received. A revision that was received twice counts twice. */
  get told(): number {
    return this.sights.filter(({ type }) => type === 'batch').length;
  }

  work(): void {
    this.#working = true;
    this.#attach();
    this.#lookAfterIt();
  }

  /** Stops switching nodes at random and stops delaying flow-control credit, so that the watcher catches up. */
  rest(): void {
    this.#working = false;
  }

  #later(delayMs: number, task: () => void): void {
    this.#world.kernel.schedule(delayMs, () => this.#machine.run(task));
  }

  #lookAfterIt(): void {
    this.#later(LOOK_MS, () => {
      const isSilent = this.#world.kernel.now() - this.#heardAt > SILENCE_MS_MAX;
      if (isSilent || (this.#working && this.#draws.chance(MOVE_PERCENT))) this.#attach();
      else this.#say({ type: 'ping', nonce: 0 });
      this.#lookAfterIt();
    });
  }

  #attach(): void {
    this.#socket?.close();
    this.#parts = [];
    this.#heardAt = this.#world.kernel.now();
    const socket = this.#world.network.dial(this.#machine, parseEndpoint(this.#draws.pick(this.#endpoints)));
    this.#socket = socket;
    socket.on('open', () => this.#greet(socket));
    socket.on('message', (data) => {
      if (socket === this.#socket && data instanceof Uint8Array) this.#received(data);
    });
    socket.on('error', () => {});
    socket.on('close', () => this.#lost(socket));
  }

  #lost(socket: SimulatedSocket): void {
    if (socket !== this.#socket) return;
    this.#socket = null;
    this.#later(RETRY_MS, () => {
      if (this.#socket === null) this.#attach();
    });
  }

  #greet(socket: SimulatedSocket): void {
    if (socket !== this.#socket) return;
    const { min: protocolMin, max: protocolMax } = CLIENT_PROTOCOL;
    this.#say({ type: 'hello', protocolMin, protocolMax, client: this.watcher, clusterId: null });
    const { range, filter, previous } = this;
    const how = { from: this.#next, progressMs: this.#progressMs, creditBytes: this.#creditBytes };
    this.#say({ type: 'watch', id: WATCH, range, filter, previous, ...how });
  }

  #say(message: ClientMessage): void {
    if (this.#socket?.isOpen === true) this.#socket.send(encodeClientMessages([message]));
  }

  #received(frame: Uint8Array): void {
    this.#heardAt = this.#world.kernel.now();
    const decoded = decodeServerFrame(frame, LIMITS);
    if (!decoded.ok) return this.#broken(`received a message that it cannot decode: ${decoded.reason}`);
    for (const message of decoded.value) {
      if (message.type === 'events') this.#told(message);
      else if (message.type === 'progress') this.#progressed(message.revision);
      else if (message.type === 'failed' || message.type === 'goodbye') return this.#leave(message);
    }
  }

  #told({ revision, more, events }: Events): void {
    const decoded = decodeWatchEvents(events, LIMITS);
    if (!decoded.ok) return this.#broken(`received events that it cannot decode: ${decoded.reason}`);
    this.#parts.push(...decoded.value);
    this.#pay(events.length);
    if (more) return;
    this.sights.push({ type: 'batch', revision, events: wordsOf(this.#parts, this.previous) });
    this.#parts = [];
    this.#next = revision + 1;
  }

  #progressed(revision: Revision): void {
    if (this.#parts.length > 0)
      this.#broken(`was notified of progress up to ${revision} in the middle of a revision`);
    this.sights.push({ type: 'through', revision });
    this.#next = Math.max(this.#next, revision + 1);
  }

  #pay(bytes: number): void {
    const socket = this.#socket;
    const delayMs = this.#working && this.#draws.chance(LATE_PERCENT) ? this.#draws.below(PAY_MS_MAX) : 0;
    this.#later(delayMs, () => {
      if (socket === this.#socket) this.#say({ type: 'credit', id: WATCH, bytes });
    });
  }

  #leave(message: Extract<ServerMessage, { type: 'failed' | 'goodbye' }>): void {
    if (message.type === 'failed' && message.code === 'COMPACTED') {
      const floor = message.details.floor ?? 0;
      if (floor <= this.#next)
        this.#broken(`received the error that ${this.#next} is compacted, but the floor is ${floor}`);
      this.#next = floor;
      this.sights.push({ type: 'from', revision: floor });
    }
    this.#socket?.close();
    this.#socket = null;
    this.#later(RETRY_MS, () => {
      if (this.#socket === null) this.#attach();
    });
  }

  #broken(sentence: string): void {
    const { kernel } = this.#world;
    this.#recording.broken(
      new LawBroken(
        'watches report each revision once and in order',
        null,
        kernel.now(),
        `${this.watcher} ${sentence}`,
      ),
    );
  }
}
