/**
 * Many clients on one machine that overload the cluster. During a flood fault they all send requests at once, more than
 * the nodes admit (server/clients/admission.ts); at other times they send nothing. Each client increments and reads its
 * own counter. This reveals any request that was applied although it was refused, or that was applied twice.
 */
import type { Driver } from '../../client/requests/driver.ts';
import type { RandomStream } from '../kernel/random.ts';
import { bytes, get } from './requests/keys.ts';
import type { Asked } from './requests/operations.ts';
import { RecordedCaller } from './recording/recorded-caller.ts';
import type { Recording } from './recording/recorded-caller.ts';

const MEMBERS = 14;
const READ_PERCENT = 25;
const TIMEOUTS_MS = [60, 200, 1_500] as const;

interface Member {
  readonly caller: RecordedCaller;
  readonly key: string;
}

interface FloodClientsParts {
  readonly name: string;
  readonly driver: Driver;
  readonly draws: RandomStream;
  readonly recording: Recording;
}

export class FloodClients {
  readonly #members: readonly Member[];
  readonly #draws: RandomStream;
  readonly #recording: Recording;
  #everyMs: number | null = null;
  /** A generation counter that increases whenever the interval changes. A timer of an older generation stops itself. */
  #floods = 0;

  constructor({ name, driver, draws, recording }: FloodClientsParts) {
    this.#members = Array.from({ length: MEMBERS }, (_, place) => ({
      caller: new RecordedCaller(`${name}.${place}`, driver, recording),
      key: `a/${name}/${place}`,
    }));
    this.#draws = draws;
    this.#recording = recording;
  }

  /** The number of requests in flight. */
  get open(): number {
    return this.#members.reduce((sum, { caller }) => sum + caller.open, 0);
  }

  /** Makes every idle client send a request every `everyMs` milliseconds; null stops the flood. */
  flood(everyMs: number | null): void {
    if (everyMs === this.#everyMs) return;
    this.#everyMs = everyMs;
    this.#floods += 1;
    this.#askNowAndThen(this.#floods);
  }

  work(): void {
    // Nothing to start: these clients send requests only after `flood` has set an interval.
  }

  rest(): void {
    this.flood(null);
  }

  #askNowAndThen(flood: number): void {
    if (this.#everyMs === null || this.#floods !== flood) return;
    this.#recording.kernel.promised();
    for (const member of this.#members) if (member.caller.open === 0) this.#ask(member);
    this.#recording.kernel.schedule(this.#everyMs, () => this.#askNowAndThen(flood));
  }

  #ask({ caller, key }: Member): void {
    const asked: Asked = this.#draws.chance(READ_PERCENT)
      ? { type: 'read', query: get(key), level: 'linearizable', minRevision: 0 }
      : { type: 'write', operation: { type: 'increment', key: bytes(key), by: 1n } };
    caller.ask(asked, this.#draws.pick(TIMEOUTS_MS)).catch((error: unknown) => this.#recording.broken(error));
  }
}
