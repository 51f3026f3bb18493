/** Prints results on standard output: as a table, as JSON, or as plain bytes. */

import { escapeKeepingNewlines } from '../../base/printable.ts';
import { escapeKeepingStyles, toPrintableJson } from './bytes-to-text.ts';
import { type Cell, printableTextOf, textOf } from './cell.ts';
import { colorize } from './format-error.ts';
import { type OutputStream, writeWithBackpressure } from './io.ts';
import { Progress } from './progress.ts';
import { stdoutClosed, throwIfStdoutClosed } from './stop-signals.ts';

export const OUTPUT_FORMATS = ['table', 'json', 'raw'] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

/** One result in each of the three output formats: JSON, raw and table. */
export interface OutputRow {
  readonly json: unknown;
  readonly raw: string | Uint8Array;
  /** The cells of a table row, or one sentence. */
  readonly cells: readonly Cell[];
}

export interface OutputOptions {
  readonly format: OutputFormat;
  readonly color: boolean;
  /**
   * Whether `Output.printOne` ends raw bytes with a newline. If false, a stored value is printed exactly as
   * it is.
   */
  readonly lines: boolean;
  /** After this aborts, writes reject and print nothing. */
  readonly signal?: AbortSignal;
  /** By default, no progress is shown. */
  readonly progress?: Progress;
  /** Receives the sentences of `Output.printSummary`. By default, they are dropped. */
  readonly printNotice?: (line: string) => void;
}

/** How many rows are read before the first one is printed, to find the widths of the columns. */
const MAX_BUFFERED_ROWS = 200;
/**
 * Maximum number of characters that are buffered to find the column widths. At this limit, printing starts
 * even if fewer than `MAX_BUFFERED_ROWS` rows were read.
 */
const MAX_BUFFERED_CHARACTERS = 1024 * 1024;

export class Output {
  readonly format: OutputFormat;
  readonly color: boolean;
  readonly progress: Progress;
  readonly #stream: OutputStream;
  readonly #lines: boolean;
  readonly #signal: AbortSignal | undefined;
  readonly #printNotice: OutputOptions['printNotice'];

  constructor(
    stream: OutputStream,
    { format, color, lines, signal, progress = new Progress(), printNotice }: OutputOptions,
  ) {
    this.progress = progress;
    this.#stream = stream;
    this.format = format;
    this.color = color;
    this.#lines = lines;
    this.#signal = signal;
    this.#printNotice = printNotice;
  }

  /** The width of the terminal; infinite if the output is not a terminal. */
  get width(): number {
    // Some terminals report 0 columns.
    const { columns = 0 } = this.#stream;
    return columns > 0 ? columns : Number.POSITIVE_INFINITY;
  }

  /** Writes lines of text, with their control characters escaped. */
  async writeText(text: string): Promise<void> {
    await this.writeData(this.color ? escapeKeepingStyles(text) : escapeKeepingNewlines(text));
  }

  /** Writes data exactly as it is. */
  async writeData(data: string | Uint8Array): Promise<void> {
    this.#signal?.throwIfAborted();
    await writeWithBackpressure(this.#stream, data);
  }

  /** Writes a document that is useless unless it is complete. Rejects with IO_FAILED if the reader exits. */
  async writeAll(pieces: AsyncIterable<string>): Promise<void> {
    try {
      for await (const piece of pieces) await this.writeData(piece);
    } finally {
      // The closed output also cancels the source of `pieces`, whose error would hide the cause.
      throwIfStdoutClosed();
    }
  }

  /**
   * Prints one result. In table format, it prints a one-row table if `columns` is given, and otherwise a
   * plain line.
   */
  async printOne(row: OutputRow, columns: readonly string[] = []): Promise<void> {
    if (this.format === 'json') return await this.writeData(`${toPrintableJson(row.json)}\n`);
    if (this.format === 'raw') return await this.#writeRaw(row.raw);
    if (columns.length === 0) return await this.writeText(`${row.cells.map(printableTextOf).join('  ')}\n`);
    await this.printMany(columns, [row]);
  }

  /**
   * Prints the result of a command that can delete keys or jobs. A script gets only a number as raw output, so
   * its log also gets the sentence, which has what an undo needs.
   */
  async printSummary(row: OutputRow): Promise<void> {
    if (this.format === 'raw' && this.#stream.isTTY !== true) {
      this.#printNotice?.(row.cells.map(textOf).join('  '));
    }
    await this.printOne(row);
  }

  /**
   * Prints a stream of results, one line each, and returns their number. Table cells are truncated to fit
   * `width`, which defaults to the width of the terminal. A slow listing shows its count as progress.
   */
  async printMany(
    columns: readonly string[],
    results: AsyncIterable<OutputRow> | Iterable<OutputRow>,
    width = this.width,
  ): Promise<number> {
    let count = 0;
    let waiting: (readonly Cell[])[] = [];
    let characters = 0;
    let widths: readonly number[] | null = null;
    const flush = async (): Promise<void> => {
      if (waiting.length === 0) return;
      // Import table.ts lazily. Loading it takes 50 ms, which would otherwise delay every command.
      const { columnWidths, formatTableRow } = await import('./table.ts');
      const first = widths === null;
      const before = widths === null ? columns : widths.map((each) => ' '.repeat(each));
      widths = columnWidths([before, ...waiting], width);
      const lines = waiting.map((cells) => formatTableRow(cells, widths ?? [], width));
      const header = first ? [this.#formatHeader(formatTableRow(columns, widths, width))] : [];
      waiting = [];
      characters = 0;
      await this.writeText([...header, ...lines].map((line) => `${line}\n`).join(''));
    };
    using task =
      Symbol.asyncIterator in results ? this.progress.start({ label: 'listing', unit: 'rows' }) : null;
    for await (const row of results) {
      if (stdoutClosed.aborted) break;
      count += 1;
      task?.advance();
      if (this.format === 'json') {
        await this.writeData(`${toPrintableJson(row.json)}\n`);
      } else if (this.format === 'raw') {
        await this.#writeRawLine(row.raw);
      } else {
        characters += row.cells.reduce((sum, cell) => sum + textOf(cell).length, 0);
        if (waiting.push(row.cells) >= MAX_BUFFERED_ROWS || characters >= MAX_BUFFERED_CHARACTERS) {
          await flush();
        }
      }
    }
    await flush();
    task?.finish();
    return count;
  }

  async #writeRaw(raw: string | Uint8Array): Promise<void> {
    await this.writeData(raw);
    if (typeof raw === 'string' || (this.#lines && raw.at(-1) !== 0x0a)) await this.writeText('\n');
  }

  async #writeRawLine(raw: string | Uint8Array): Promise<void> {
    await this.writeData(typeof raw === 'string' ? `${raw}\n` : Buffer.concat([raw, Buffer.from('\n')]));
  }

  #formatHeader(line: string): string {
    return colorize(this.color, 'bold', line);
  }
}
