/** `runTop`: reads the state of a cluster again and again until the user quits. */
import { systemClock } from '../../base/system-clock.ts';
import { sleep } from '../../base/wait.ts';
import { ClusterReportPoller } from '../cluster/follow-cluster.ts';
import { toPrintableJson } from '../terminal/bytes-to-text.ts';
import { EXIT, type ExitCode } from '../terminal/exit-codes.ts';
import type { ConnectionSettings } from '../cluster/connection.ts';
import { toQuorateError } from '../terminal/format-error.ts';
import type { Io, OutputStream } from '../terminal/io.ts';
import type { Output } from '../terminal/output.ts';
import { StopSignals } from '../terminal/stop-signals.ts';
import { renderFrame } from './render-frame.ts';
import { KeyboardInput } from './keyboard.ts';
import { type ClusterStats, computeClusterStats, type ClusterSample, pollCluster } from './cluster-stats.ts';

export interface TopOptions {
  readonly connection: ConnectionSettings;
  /** The timeout for each node's response. One unresponsive node delays each refresh by this much. */
  readonly timeoutMs: number;
  /** If no node responds to the first poll within `timeoutMs`, the poll is retried with this longer timeout. */
  readonly firstPollTimeoutMs: number;
  readonly everyMs: number;
  readonly maxPolls: number;
}

/**
 * How `runTop` outputs each poll of the cluster. The first poll has no request rates, because a rate needs two polls.
 * It is shown only if `atOnce` is true. Output for scripts skips it, because a script could read a missing rate as 0.
 */
interface StatsPrinter {
  readonly showsFirstPoll: boolean;
  readonly show: (stats: ClusterStats) => void | Promise<void>;
}

/** Delay between the first two polls of the cluster. It is short because request rates need two polls. */
const FIRST_RATES_MS = 250;

export async function runTop(io: Io, out: Output, options: TopOptions): Promise<ExitCode> {
  const isDrawn = out.format === 'table' && io.stdout.isTTY === true && io.env['TERM'] !== 'dumb';
  if (!isDrawn) {
    using stopping = new StopSignals();
    const show = async (stats: ClusterStats): Promise<void> => await printStats(out, stats);
    return await pollUntilStopped(options, { showsFirstPoll: false, show }, stopping.received);
  }
  const screen = new AlternateScreen(io.stdout);
  const restore = (): void => screen.restore();
  let last: readonly string[] = [];
  const show = (stats: ClusterStats): void => {
    last = renderFrame(stats, { color: out.color, width: out.width });
    screen.draw(last);
  };
  using stopping = new StopSignals({ onForcedExit: restore });
  using keys = new KeyboardInput(io.stdin, restore);
  try {
    return await pollUntilStopped(
      options,
      { showsFirstPoll: true, show },
      Promise.race([stopping.received, keys.quit]),
    );
  } finally {
    restore();
    // Leaving the alternate screen erases the table, so print the last table again on the normal screen.
    await out.write(last.map((line) => `${line}\n`).join(''));
  }
}

async function pollUntilStopped(
  options: TopOptions,
  show: StatsPrinter,
  stopRequest: Promise<NodeJS.Signals | 'quit'>,
): Promise<ExitCode> {
  const stopped = new AbortController();
  try {
    const end = await Promise.race([stopRequest, pollRepeatedly(options, show, stopped.signal)]);
    return end === undefined || end === 'quit' || end === 'SIGPIPE' ? EXIT.ok : EXIT.interrupted;
  } finally {
    stopped.abort();
  }
}

async function pollRepeatedly(
  { connection, timeoutMs, firstPollTimeoutMs, everyMs, maxPolls }: TopOptions,
  { showsFirstPoll, show }: StatsPrinter,
  stopped: AbortSignal,
): Promise<void> {
  const follower = new ClusterReportPoller(connection);
  let before: ClusterSample | null = null;
  for (let shown = 0; shown < maxPolls; ) {
    const now: ClusterSample = await pollCluster(follower, timeoutMs, nodeIdsByAddressOf(before)).catch(
      async (error: unknown) => {
        if (before === null) return await pollCluster(follower, firstPollTimeoutMs, new Map());
        return markAllDown(before, toQuorateError(error).message);
      },
    );
    if (stopped.aborted) return;
    if (before !== null || showsFirstPoll) await show(computeClusterStats(now, before));
    if (before !== null) shown += 1;
    if (shown < maxPolls)
      await sleep(systemClock, before === null ? Math.min(FIRST_RATES_MS, everyMs) : everyMs);
    // Earlier readings are kept, because a load balancer gives each poll the counters of another node.
    const earlier: ClusterSample['counters'] = before?.counters ?? new Map();
    const kept = [...earlier].filter(([id]) => now.report.nodes.some((node) => node.id === id));
    before = { ...now, counters: new Map([...kept, ...now.counters]) };
  }
}

function nodeIdsByAddressOf(sample: ClusterSample | null): ReadonlyMap<string, string> {
  const nodes = sample?.report.nodes ?? [];
  return new Map(nodes.filter(({ client }) => client !== '').map(({ id, client }) => [client, id]));
}

function markAllDown({ report: { nodes, term } }: ClusterSample, error: string): ClusterSample {
  const down = nodes.map(({ id, client }) => ({ id, client, status: null, error }));
  return { report: { nodes: down, leader: null, term }, counters: new Map() };
}

async function printStats(out: Output, stats: ClusterStats): Promise<void> {
  if (out.format === 'json') return await out.write(`${toPrintableJson(stats)}\n`);
  if (out.format === 'table') {
    const lines = renderFrame(stats, { color: out.color, width: out.width });
    return await out.write(`${lines.join('\n')}\n\n`);
  }
  const rows = stats.nodes.map(({ id, state, lag, rates, syncMs, memoryBytes }) =>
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

// Draws on the terminal's alternate screen, with the cursor hidden and line wrapping turned off. `Screen.restore`
// returns the terminal to normal, and is safe to call at any time and more than once.

const ENTER = '\u001b[?1049h\u001b[?25l\u001b[?7l';
const LEAVE = '\u001b[?7h\u001b[?25h\u001b[?1049l';
const HOME = '\u001b[H';
const ERASE_LINE = '\u001b[K';
const ERASE_BELOW = '\u001b[J';

export class AlternateScreen {
  readonly #stream: OutputStream;
  #isActive = false;

  constructor(stream: OutputStream) {
    this.#stream = stream;
  }

  /** Draws over the previous content instead of clearing it, to avoid flicker. Lines that do not fit are left out. */
  draw(lines: readonly string[]): void {
    const enter = this.#isActive ? '' : ENTER;
    this.#isActive = true;
    const { rows = 0 } = this.#stream;
    const shown = (rows > 0 ? lines.slice(0, rows) : lines).map((line) => line + ERASE_LINE);
    this.#stream.write(enter + HOME + shown.join('\n') + ERASE_BELOW);
  }

  restore(): void {
    if (!this.#isActive) return;
    this.#isActive = false;
    this.#stream.write(LEAVE);
  }
}
