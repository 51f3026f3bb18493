import type { VNode } from 'preact';

import { formatFailoverLoad, formatHealthyCount, type ZoneHealth } from '../../health/zones.ts';

const COLUMNS = [
  'Zone',
  'State',
  'Nodes',
  'Voters',
  'Replicas',
  'Impact of zone loss',
  'Load after zone loss',
] as const;
const STATE_NAMES: Readonly<Record<ZoneHealth['state'], string>> = {
  up: 'Up',
  down: 'Down',
  isolated: 'Isolated',
};

/** Returns the table that says for each zone what its loss would mean now. */
export function ZonesTable({ zones }: { readonly zones: readonly ZoneHealth[] }): VNode {
  return (
    <table id="zones" aria-label="Zones">
      <thead>
        <tr>
          {COLUMNS.map((name) => (
            <th scope="col">{name}</th>
          ))}
        </tr>
      </thead>
      <tbody>{zones.map(zoneRow)}</tbody>
    </table>
  );
}

function zoneRow(health: ZoneHealth): VNode {
  const { zone, state, nodes, voters, replicas, missingShare, ifLost } = health;
  return (
    <tr>
      <th scope="row">{zone}</th>
      <td>
        <span class={`state ${state === 'up' ? 'plain' : 'bad'}`}>{STATE_NAMES[state]}</span>
      </td>
      <td>{nodes.join(', ')}</td>
      <td>{formatHealthyCount(voters)}</td>
      <td>{formatHealthyCount(replicas)}</td>
      <td class={missingShare === 'minority' ? 'outcome' : 'outcome warn'}>{ifLost}</td>
      <td>{formatFailoverLoad(health)}</td>
    </tr>
  );
}
