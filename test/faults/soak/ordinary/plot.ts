/** Draws the samples of the long run as SVG: the nodes on the left, the programs on the right. */
import { type Point, peakOf, RESOURCES, type Series } from './resources.ts';

interface Plot {
  readonly title: string;
  readonly durationMs: number;
  readonly series: readonly Series[];
  readonly faults: readonly { readonly atMs: number }[];
}

const ROWS = ['memory', 'heap', 'disk', 'descriptors'] as const;
const COLORS = ['#1a9c93', '#e8873a', '#5b8def', '#d6558f', '#8a9a1b', '#9a6fdc', '#8b949e'];
const PANEL = { width: 400, height: 110 };
const CELL = { width: 475, height: 170 };
const LEFT = 55;
const TOP = 100;
/** Each point of a line is the peak of this many pixels, which keeps the file small. */
const STEP = 2;
const STYLE = `
  text { font: 12px system-ui, sans-serif }
  svg { fill: #1f2328 }
  .ground { fill: #ffffff }
  path { stroke: #9198a1; opacity: 0.5 }
  polyline { fill: none; stroke-width: 1.3 }
  @media (prefers-color-scheme: dark) { svg { fill: #e6edf3 } .ground { fill: #0d1117 } }`;

export function plot(run: Plot): string {
  const width = 2 * CELL.width + 20;
  const height = TOP + ROWS.length * CELL.height - 25;
  const nodes = run.series.filter(({ process }) => /^n\d$/u.test(process));
  const columns = [nodes, run.series.filter((each) => !nodes.includes(each))];
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" role="img" aria-label="${run.title}">`,
    `<style>${STYLE}\n</style>`,
    `<rect class="ground" width="${width}" height="${height}" rx="8"/>`,
    `<text x="${LEFT}" y="30">${run.title}. Each mark on a time axis is a fault. Only n2 and n3 restart.</text>`,
    ...columns.flatMap((series, at) => column({ ...run, series }, LEFT + at * CELL.width)),
    '</svg>\n',
  ].join('\n');
}

function column(run: Plot, x: number): readonly string[] {
  const names = [...new Set(run.series.map(({ process }) => process))];
  return [
    `<text x="${x}" y="60">${names.map((name, at) => `<tspan fill="${COLORS[at]}">${name}</tspan>`).join(' · ')}</text>`,
    ...ROWS.flatMap((resource, row) => [
      `<g transform="translate(${x} ${TOP + row * CELL.height})"><text y="-10">${RESOURCES[resource].title}</text>`,
      ...panel({ ...run, series: run.series.filter((each) => each.resource === resource) }, names),
      '</g>',
    ]),
  ];
}

function panel({ series, durationMs, faults }: Plot, names: readonly string[]): readonly string[] {
  const { width, height } = PANEL;
  const peak = Math.max(1, ...series.map(({ points }) => peakOf(points)));
  const unit = 10 ** Math.floor(Math.log10(peak));
  const top = Math.ceil(peak / unit) * unit;
  const xOf = (atMs: number) => STEP * Math.round((Math.min(1, atMs / durationMs) * width) / STEP);
  const yOf = (value: number) => Math.round(height * (1 - value / top));
  const line = (points: readonly Point[]) => {
    const peaks = new Map<number, number>();
    for (const { atMs, value } of points) peaks.set(xOf(atMs), Math.max(value, peaks.get(xOf(atMs)) ?? 0));
    return [...peaks].map(([x, value]) => `${x},${yOf(value)}`).join(' ');
  };
  return [
    ...[0, top / 2, top].map(
      (value) =>
        `<path d="M0 ${yOf(value)}h${width}"/><text x="-6" y="${yOf(value) + 4}" text-anchor="end">${value}</text>`,
    ),
    ...[0, 0.25, 0.5, 0.75, 1].map(
      (share) =>
        `<text x="${share * width}" y="${height + 20}" text-anchor="middle">${(share * durationMs) / 60_000} min</text>`,
    ),
    `<path d="${faults.map(({ atMs }) => `M${xOf(atMs)} ${height}v6`).join('')}"/>`,
    ...series.map(
      ({ process, points }) =>
        `<polyline stroke="${COLORS[names.indexOf(process)]}" points="${line(points)}"/>`,
    ),
  ];
}
