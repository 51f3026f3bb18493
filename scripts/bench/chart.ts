/**
 * Draws ratios to etcd as SVG bars on a logarithmic axis. A bar points to the right where Quorate is better.
 */
import { median } from '../../test/support/trials/figures.ts';

export interface Row {
  readonly title: string;
  /** The quantity that is compared, such as `time`. */
  readonly quantity: string;
  readonly isLessBetter: boolean;
  /** For the local disk, and for the cloud. */
  readonly bars: readonly Bar[];
}

interface Bar {
  /** One ratio for each repeat. */
  readonly ratios: readonly number[];
  /** The ratios for the first seconds of a load. May be empty. */
  readonly earlyRatios: readonly number[];
}

const WIDTH = 1_060;
const MARGIN = 20;
const HEAD_HEIGHT = 84;
const ROW_HEIGHT = 28;
const BAR_HEIGHT = 10;
/** The position of the ratio 1. */
const CENTER = 620;
const DOUBLING_WIDTH = 44;
/** The marks of the axis, in doublings. Bars end at the outer ones. */
const TICKS = [-4, -3, -2, -1, 0, 1, 2, 3, 4];
const MAX_DOUBLINGS = Math.max(...TICKS);

/** The picture has its own background, so it is readable on light and dark pages. */
const STYLE = `
  text { font: 13px system-ui, sans-serif; fill: #1f2328 }
  .ground { fill: #ffffff }
  .note { fill: #59636e }
  .title { font-weight: 600 }
  .win { fill: #2bb5ac }
  .loss { fill: #e8873a }
  .grid { stroke: #9198a1; opacity: 0.35 }
  .mark { stroke: #1f2328; stroke-width: 1.5; fill: none }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3 }
    .ground { fill: #0d1117 }
    .note { fill: #9198a1 }
    .mark { stroke: #e6edf3 }
  }`;

/** Sorts the rows from the largest win to the largest loss. */
export function chart(title: string, rows: readonly Row[]): string {
  const bottom = HEAD_HEIGHT + rows.length * ROW_HEIGHT;
  const sorted = rows.toSorted((a, b) => advantageOf(b) - advantageOf(a));
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${bottom + MARGIN}" role="img" aria-label="${escaped(title)}">`,
    `<style>${STYLE}\n</style>`,
    `<rect class="ground" width="${WIDTH}" height="${bottom + MARGIN}" rx="8"/>`,
    `<text class="title" x="${MARGIN}" y="32">${escaped(title)}</text>`,
    `<text class="note" x="${MARGIN}" y="52">Upper bar: local disk. Lower bar: cloud.</text>`,
    `<text class="note" x="${MARGIN}" y="70">Bar: median. Line: all repeats. Ring: first seconds of the load.</text>`,
    `<text x="${CENTER - MARGIN}" y="52" text-anchor="end">← etcd is better</text>`,
    `<text x="${CENTER + MARGIN}" y="52">Quorate is better →</text>`,
    ...TICKS.map((doublings) => tickAt(doublings, bottom)),
    ...sorted.map((row, index) => rowAt(row, HEAD_HEIGHT + (index + 0.5) * ROW_HEIGHT)),
    '</svg>\n',
  ].join('\n');
}

function tickAt(doublings: number, bottom: number) {
  const x = CENTER + doublings * DOUBLING_WIDTH;
  return [
    `<line class="grid" x1="${x}" x2="${x}" y1="${HEAD_HEIGHT}" y2="${bottom}"/>`,
    `<text class="note" x="${x}" y="${HEAD_HEIGHT - 8}" text-anchor="middle">${2 ** Math.abs(doublings)}×</text>`,
  ].join('');
}

/** Draws a row whose vertical center is at `y`. */
function rowAt(row: Row, y: number) {
  const { title, quantity, bars } = row;
  const medians = bars.map(({ ratios }) => `${median(ratios).toFixed(2)}×`).join(', ');
  return [
    `<text x="${MARGIN}" y="${y + 4}">${escaped(title)}</text>`,
    ...bars.map((bar, index) => barAt(row, bar, y + (index - (bars.length - 1) / 2) * (BAR_HEIGHT + 1))),
    `<text x="${CENTER + MAX_DOUBLINGS * DOUBLING_WIDTH + MARGIN}" y="${y + 4}">${medians} the ${quantity}</text>`,
  ].join('');
}

function barAt(row: Row, { ratios, earlyRatios }: Bar, y: number) {
  const x = xOf(row, median(ratios));
  return [
    `<rect class="${x < CENTER ? 'loss' : 'win'}" x="${Math.min(x, CENTER)}" y="${y - BAR_HEIGHT / 2}" width="${Math.max(1, Math.abs(x - CENTER))}" height="${BAR_HEIGHT}"/>`,
    `<line class="mark" x1="${xOf(row, Math.min(...ratios))}" x2="${xOf(row, Math.max(...ratios))}" y1="${y}" y2="${y}"/>`,
    earlyRatios.length === 0
      ? ''
      : `<circle class="mark" cx="${xOf(row, median(earlyRatios))}" cy="${y}" r="4"/>`,
  ].join('');
}

function advantageOf(row: Row) {
  return median(row.bars.map(({ ratios }) => xOf(row, median(ratios))));
}

function xOf({ isLessBetter }: Row, ratio: number) {
  const doublings = Math.log2(isLessBetter ? 1 / ratio : ratio);
  return Math.round(CENTER + DOUBLING_WIDTH * Math.max(-MAX_DOUBLINGS, Math.min(MAX_DOUBLINGS, doublings)));
}

function escaped(text: string) {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');
}
