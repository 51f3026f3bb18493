/** Formats the table of zones for a terminal, in the same way for `status` and `doctor`. */
import { formatFailoverLoad, formatHealthyCount, type ZoneHealth } from '../../health/zones.ts';
import { type Cell, styledCell } from '../terminal/cell.ts';
import { colorize } from '../terminal/format-error.ts';
import type { Output } from '../terminal/output.ts';
import { columnWidths, formatTableRow } from '../terminal/table.ts';

/** The sentence comes last, so that a narrow terminal wraps it and cuts nothing off. */
const COLUMNS = ['ZONE', 'STATE', 'VOTERS', 'REPLICAS', 'LOAD IF LOST', 'IF THE ZONE IS LOST'];

export function formatZones(
  zones: readonly ZoneHealth[],
  { color }: Pick<Output, 'color'>,
): readonly string[] {
  const rows = zones.map((health) => [
    health.zone,
    health.state === 'up' ? health.state : styledCell(color, 'red', health.state),
    formatHealthyCount(health.voters),
    formatHealthyCount(health.replicas),
    formatFailoverLoad(health),
    health.missingShare === 'minority' ? health.ifLost : styledCell(color, 'yellow', health.ifLost),
  ]);
  const widths = columnWidths([COLUMNS, ...rows], Infinity);
  const line = (cells: readonly Cell[]): string => formatTableRow(cells, widths, Infinity);
  return [colorize(color, 'bold', line(COLUMNS)), ...rows.map(line)];
}
