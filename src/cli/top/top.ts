/** `top`: reads the state of a cluster again and again until the user quits. */
import { setTimeout } from 'node:timers/promises';
import { jsonText } from '../terminal/bytes-text.ts';
import { EXIT } from '../terminal/exit-codes.ts';
import type { Reach } from '../cluster/http-request.ts';
import type { ExitCode } from '../terminal/exit-codes.ts';
import { toQuorateError } from '../terminal/failure.ts';
import type { Io } from '../terminal/io.ts';
import type { Output } from '../terminal/output.ts';
import { Stopping } from '../terminal/stopping.ts';
import { frameOf } from './frame.ts';
import { Keys } from './keyboard.ts';
import { type Figures, figuresOf, type Look, lookAt } from './look.ts';
import { Screen } from './screen.ts';

export interface TopOptions {
  readonly reach: Reach;
  /** The timeout for each node's answer. One unresponsive node delays each refresh by this much. */
  readonly timeoutMs: number;
  /** If no node answers the first poll within `timeoutMs`, the poll is retried with this longer timeout. */
  readonly patienceMs: number;
  readonly everyMs: number;
  readonly looksMax: number;
}

/**
 * How `top` outputs each poll of the cluster. The first poll has no request rates, because a rate needs two polls. It
 * is shown only if `atOnce` is true. Output for scripts skips it, because a script could read a missing rate as 0.
 */
interface Show {
  readonly atOnce: boolean;
  readonly show: (figures: Figures) => void | Promise<void>;
}

/** Delay between the first two polls of the cluster. It is short because request rates need two polls. */
const FIRST_RATES_MS = 250;

export async function top(io: Io, out: Output, options: TopOptions): Promise<ExitCode> {
  const isDrawn = out.format === 'table' && io.stdout.isTTY === true && io.env['TERM'] !== 'dumb';
  if (!isDrawn) {
    using stopping = new Stopping();
    const show = async (figures: Figures): Promise<void> => await printed(out, figures);
    return await watched(options, { atOnce: false, show }, stopping.asked);
  }
  const screen = new Screen(io.stdout);
  const restore = (): void => screen.restore();
  let last: readonly string[] = [];
  const show = (figures: Figures): void => {
    last = frameOf(figures, { color: out.color, width: out.width });
    screen.draw(last);
  };
  using stopping = new Stopping({ atOnce: restore });
  using keys = new Keys(io.stdin, restore);
  try {
    return await watched(options, { atOnce: true, show }, Promise.race([stopping.asked, keys.quit]));
  } finally {
    restore();
    // Leaving the alternate screen erases the table, so print the last table again on the normal screen.
    await out.write(last.map((line) => `${line}\n`).join(''));
  }
}

async function watched(
  options: TopOptions,
  show: Show,
  asked: Promise<NodeJS.Signals | 'quit'>,
): Promise<ExitCode> {
  const enough = new AbortController();
  try {
    const end = await Promise.race([asked, looks(options, show, enough.signal)]);
    return end === undefined || end === 'quit' || end === 'SIGPIPE' ? EXIT.ok : EXIT.interrupted;
  } finally {
    enough.abort();
  }
}

async function looks(
  { reach, timeoutMs, patienceMs, everyMs, looksMax }: TopOptions,
  { atOnce, show }: Show,
  enough: AbortSignal,
): Promise<void> {
  let before: Look | null = null;
  for (let shown = 0; shown < looksMax; ) {
    const now: Look = await lookAt(reach, timeoutMs, homesIn(before)).catch(async (error: unknown) => {
      if (before === null) return await lookAt(reach, patienceMs, new Map());
      return allDown(before, toQuorateError(error).message);
    });
    if (enough.aborted) return;
    if (before !== null || atOnce) await show(figuresOf(now, before));
    if (before !== null) shown += 1;
    if (shown < looksMax) await setTimeout(before === null ? Math.min(FIRST_RATES_MS, everyMs) : everyMs);
    before = now;
  }
}

function homesIn(look: Look | null): ReadonlyMap<string, string> {
  const nodes = look?.report.nodes ?? [];
  return new Map(nodes.filter(({ client }) => client !== '').map(({ id, client }) => [client, id]));
}

function allDown({ report: { nodes, term } }: Look, error: string): Look {
  const down = nodes.map(({ id, client }) => ({ id, client, status: null, error }));
  return { report: { nodes: down, leader: null, term }, counters: new Map() };
}

async function printed(out: Output, figures: Figures): Promise<void> {
  if (out.format === 'json') return await out.write(`${jsonText(figures)}\n`);
  if (out.format === 'table') {
    const lines = frameOf(figures, { color: out.color, width: out.width });
    return await out.write(`${lines.join('\n')}\n\n`);
  }
  const rows = figures.nodes.map(({ id, state, lag, rates, syncMs, memoryBytes }) =>
    [
      id,
      state,
      lag,
      rates?.readsPerSecond,
      rates?.writesPerSecond,
      rates?.p50Ms,
      rates?.p99Ms,
      syncMs,
      memoryBytes,
    ]
      .map((figure) => figure ?? '-')
      .join('\t'),
  );
  await out.write(`${rows.join('\n')}\n`);
}
