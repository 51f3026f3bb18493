/**
 * Draws bar charts as SVG: one panel per workload, one bar per contender, and a line from its smallest to its largest
 * value.
 */
import { figure, median } from '../../test/support/trials/figures.mjs';

/**
 * @typedef {{ name: string, values: readonly number[] }} Bar
 * @typedef {{ title: string, unit: string, bars: readonly Bar[] }} Panel
 */

const COLUMNS = 2;
const PANEL_WIDTH = 470;
const BAR_HEIGHT = 22;
const HEAD_HEIGHT = 44;
const LABEL_WIDTH = 84;
const BARS_WIDTH = 290;
const MARGIN = 20;

/** The picture has its own background, so it is readable on light and dark pages. */
const STYLE = `
  text { font: 13px system-ui, sans-serif; fill: #1f2328 }
  .ground { fill: #ffffff }
  .unit, .value { fill: #59636e }
  .title { font-weight: 600 }
  .bar { fill: #9aa7b4 }
  .ours { fill: #0b7a75 }
  .range { stroke: #1f2328; stroke-width: 1.5 }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3 }
    .ground { fill: #0d1117 }
    .unit, .value { fill: #9198a1 }
    .bar { fill: #57606a }
    .ours { fill: #2bb5ac }
    .range { stroke: #e6edf3 }
  }`;

/** @param {string} title text for screen readers @param {readonly Panel[]} panels @param {string} highlighted contender */
export function chart(title, panels, highlighted) {
  const rows = Array.from({ length: Math.ceil(panels.length / COLUMNS) }, (_, row) =>
    panels.slice(row * COLUMNS, (row + 1) * COLUMNS),
  );
  let top = MARGIN;
  const drawn = rows.flatMap((row) => {
    const y = top;
    top += HEAD_HEIGHT + BAR_HEIGHT * Math.max(...row.map((panel) => panel.bars.length)) + MARGIN;
    return row.map((panel, column) => panelAt(panel, MARGIN + column * PANEL_WIDTH, y, highlighted));
  });
  const width = 2 * MARGIN + COLUMNS * PANEL_WIDTH;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${top}" role="img" aria-label="${escaped(title)}">`,
    `<style>${STYLE}\n</style>`,
    `<rect class="ground" width="${width}" height="${top}" rx="8"/>`,
    ...drawn,
    '</svg>\n',
  ].join('\n');
}

/** @param {Panel} panel @param {number} x @param {number} y @param {string} highlighted */
function panelAt({ title, unit, bars }, x, y, highlighted) {
  const largest = Math.max(Number.MIN_VALUE, ...bars.flatMap((bar) => bar.values));
  const scale = (/** @type {number} */ value) => Math.round((BARS_WIDTH * value * 10) / largest) / 10;
  const head = `<text class="title" y="14">${escaped(title)}</text><text class="unit" y="31">${escaped(unit)}</text>`;
  const lines = bars.map((bar, index) => barAt(bar, HEAD_HEIGHT + index * BAR_HEIGHT, scale, highlighted));
  return `<g transform="translate(${x} ${y})">\n${[head, ...lines].join('\n')}\n</g>`;
}

/** @param {Bar} bar @param {number} y @param {(value: number) => number} scale @param {string} highlighted */
function barAt({ name, values }, y, scale, highlighted) {
  const middle = median(values);
  const [from, to] = [scale(Math.min(...values)), scale(Math.max(...values))];
  const center = y + BAR_HEIGHT / 2;
  return [
    `<text y="${center + 4}">${escaped(name)}</text>`,
    `<rect class="${name === highlighted ? 'bar ours' : 'bar'}" x="${LABEL_WIDTH}" y="${y + 3}" width="${Math.max(1, scale(middle))}" height="${BAR_HEIGHT - 6}" rx="2"/>`,
    `<line class="range" x1="${LABEL_WIDTH + from}" x2="${LABEL_WIDTH + to}" y1="${center}" y2="${center}"/>`,
    `<text class="value" x="${LABEL_WIDTH + Math.max(to, scale(middle)) + 6}" y="${center + 4}">${figure(middle)}</text>`,
  ].join('');
}

/** @param {string} text */
function escaped(text) {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');
}
