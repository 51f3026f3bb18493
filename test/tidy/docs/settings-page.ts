import { toEnvName, toFlagName } from '../../../src/server/config/flag-and-env-names.ts';
import { SETTINGS } from '../../../src/server/config/setting-definitions.ts';
import type { SettingRow } from '../../../src/server/config/setting-types.ts';

const HEADINGS: Readonly<Record<SettingRow['group'], string>> = {
  node: 'Node',
  listening: 'Addresses',
  security: 'Access',
  timing: 'Timing',
  limits: 'Limits',
  history: 'History',
};

/** Generates docs/reference/settings.md. Its introduction is here, and its sections come from the code. */
export function settingsPage(): string {
  const groups = Object.entries(HEADINGS).map(([name, heading]) => ({
    heading,
    rows: SETTINGS.filter(({ group }) => group === name),
  }));
  const contents = groups.map(
    ({ heading, rows }) =>
      `- **${heading}:** ${rows.map(({ key }) => `[${key}](#${key.toLowerCase()})`).join(' · ')}\n`,
  );
  const sections = groups.flatMap(({ heading, rows }) => [`## ${heading}\n`, ...rows.map(sectionOf)]);
  return [ABOUT, contents.join(''), ...sections].join('\n');
}

function sectionOf(row: SettingRow): string {
  const flag = `${toFlagName(row.key)} ${row.metavar}`.trim();
  return `### ${row.key}

${row.about.replaceAll(/--[a-z-]+/gu, '`$&`').replaceAll(/(?<=\S)\*|\*(?=\S)/gu, '\\*')}

- Flag and variable: \`${flag}\`, \`${toEnvName(row.key)}\`
- Value: ${ruleOf(row)}
- ${defaultOf(row)}
`;
}

/** No setting accepts null, so checking it returns the rule for the value. */
function ruleOf(row: SettingRow): string {
  const parsed = row.check(null);
  if (parsed.ok) throw new Error(`${row.key} accepts null`);
  return parsed.rule;
}

function defaultOf({ fallback, metavar }: SettingRow): string {
  if (fallback.type === 'required') return 'Required';
  if (fallback.type === 'derived') return `Default: ${fallback.from}`;
  if (fallback.value === '') return 'Default: none';
  const mib = metavar === 'BYTES' ? Number(fallback.value) / 2 ** 20 : 0;
  return `Default: \`${fallback.value}\`${mib >= 1 ? ` (${mib} MiB)` : ''}`;
}

const ABOUT = `# Settings

These are all settings of a node. Each is a flag of \`quorate start\`, a variable, and a key of the JSON file that \`--config\` names. A flag
takes precedence over a variable, and a variable over the file. [\`startNode\`](../guide/embedding.md) takes the same keys as options.

- \`quorate config print --config FILE\` shows the values that a node would use, and where each comes from.
- A node reads its settings when it starts. It rejects an unknown key or an invalid value, with exit code 2.
- Values are read literally. A node rejects stray quotes, whitespace and invisible characters, an unexpanded \`~\` or variable, an inline comment, and a key
  that a file repeats. It still accepts such a path if its data, certificates or audit log are already there.
- Durations and sizes accept a unit. Without one, they are in milliseconds and bytes. In a file, write such a value as a string: \`"2s"\`.
- A list is separated by commas, or is an array in a file. Keys that begin with \`//\` are comments.
`;
