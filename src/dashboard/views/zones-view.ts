import { formatLoadIfLost, formatWorkingCount, type ZoneHealth } from '../../health/zones.ts';
import { el, type VirtualElement, type VirtualNode } from './virtual-dom.ts';

const COLUMNS = [
  'Zone',
  'State',
  'Nodes',
  'Voters',
  'Replicas',
  'If the zone is lost',
  'The load then',
] as const;
const STATE_NAMES: Readonly<Record<ZoneHealth['state'], string>> = {
  up: 'Up',
  down: 'Down',
  'cut off': 'Cut off',
};

/** Returns the table that says for each zone what its loss would mean now. */
export function zonesView(zones: readonly ZoneHealth[]): readonly VirtualNode[] {
  return [
    el('thead', {}, el('tr', {}, ...COLUMNS.map((name) => el('th', { scope: 'col' }, name)))),
    el('tbody', {}, ...zones.map(zoneRow)),
  ];
}

function zoneRow(health: ZoneHealth): VirtualElement {
  const { zone, state, nodes, voters, replicas, missingShare, ifLost } = health;
  return el(
    'tr',
    {},
    el('th', { scope: 'row' }, zone),
    el('td', {}, el('span', { class: `state ${state === 'up' ? 'plain' : 'bad'}` }, STATE_NAMES[state])),
    el('td', {}, nodes.join(', ')),
    el('td', {}, formatWorkingCount(voters)),
    el('td', {}, formatWorkingCount(replicas)),
    el('td', { class: missingShare === 'minority' ? 'outcome' : 'outcome warn' }, ifLost),
    el('td', {}, formatLoadIfLost(health)),
  );
}
