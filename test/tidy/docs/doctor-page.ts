import { INCIDENT_THRESHOLD_MS } from '../../../src/admin/incidents.ts';
import { formatDuration } from '../../../src/base/format.ts';
import { FINDING_CAUSES } from '../../../src/health/finding-causes.ts';
import { THRESHOLD_TABLE } from '../../../src/health/thresholds.ts';
import { markdownTable } from './markdown-table.ts';

/** Generates docs/reference/doctor.md. Its text is here, and its tables come from the code. */
export function doctorPage(): string {
  const causes = Object.entries(FINDING_CAUSES).map(([name, { level, check = '', meaning }]) => [
    `\`${name}\``,
    level,
    check,
    meaning,
  ]);
  const thresholds = Object.values(THRESHOLD_TABLE).map(({ what, value, unit, why }) => [
    what,
    unit === 'ms' ? formatDuration(value) : `${value} ${unit}`,
    why,
  ]);
  return [
    ABOUT,
    markdownTable(['cause', 'level', '`status --check`', 'meaning'], causes),
    THRESHOLDS,
    markdownTable(['condition', 'threshold', 'rationale'], thresholds),
  ].join('\n');
}

const ABOUT = `# quorate doctor

Checks all members and lists the cluster's problems, the most severe first, each with [what to do](../operate/troubleshoot.md):

\`\`\`
$ quorate doctor
2 of 3 nodes responding, leader n1: 2 problems.
warning   if one more node fails, the cluster loses quorum: 2 of 3 nodes available, 2 required
warning   n3 is not reachable: failed to connect to 10.0.0.3:7400 (ECONNREFUSED). If it has stopped, restart it …
\`\`\`

A command on a line of its own is safe to paste: it needs no editing and destroys nothing. It repeats your \`--context\`, \`--endpoints\` and
\`--tls\`, but no token or password. Whatever starts, stops or deletes something is described instead of printed as a command, because \`doctor\` cannot know
whether systemd, a container or a shell runs a node. It reports permanent quorum loss only if too many voters report that they
have no usable data. An unresponsive node may still have its data.

The exit code is 7 if there is a \`critical\` problem or a \`warning\`, which need an operator, 0 if there are only notes, and 5 if no node responds.
\`-o json\` prints one object per line, with
\`level\`, \`cause\`, \`nodes\`, \`what\` and \`command\`, which may be null. The names of causes are stable, their descriptions are not.
A problem that several nodes share is one finding, and \`nodes\` lists all of them.

\`quorate status\` and the console show the same findings, as they are at that moment; \`doctor\` leaves out those that
disappear within a second. \`quorate status --check\` asks a narrower question: may a node be restarted now? It exits with 7 for the causes
that the table marks. With \`--without n3\`, it asks whether n3 may be stopped or erased: the other voters must be a majority, be connected to each other,
and have none of those causes and no \`replication-lag\`.

## Schedules and access rules

\`doctor\` also names the stored [schedules](../guide/cron.md) and [permissions](../operate/security.md#permissions) that would be rejected as
new input, up to 100 of each. It needs the permission \`queue *\` for the schedules and \`all\` for the rules, and otherwise skips them. It reads for at most \`--timeout\`, and not at all
while there is a critical problem. \`status\` and the console do not run this check.

## The next start

Each node repeats the checks of a start: it reads its settings file and its TLS files, opens or creates its audit file, tries its addresses, and examines
its data directory and its program. Any error is \`start-blocked\`. \`doctor\` and \`status\` get a fresh result; that of the console
is up to 20 seconds old.

The node checks with its current flags and environment variables, and does not read its systemd unit. After editing a unit or a drop-in, run
\`systemd-analyze verify quorate.service\`. That checks the unit's syntax and executables, but not Quorate's flags, environment variables or
\`NODE_OPTIONS\`, so restart one node and wait until it has rejoined before you change the next.

A node tries paths with its present permissions. If a setting needs more, such as a new \`ReadWritePaths\`, change the unit and restart first.

To check its data, a node reads the newest part of the log and both ends of
each snapshot; the hourly check of the disk reads the rest.

## The last quarter of an hour

Repeated crashes, elections, pauses, broken connections and slow commits are reported for 15 minutes, with the time since the last one. Slow
means ${INCIDENT_THRESHOLD_MS} ms or more. These findings never fail \`status --check\`. Crashes, restarts and elections are stored; a node forgets the others
when it restarts. A drill counts like the fault that it injects.

\`node-wiped\` is reported for 24 hours, or until all peers that saw the node rejoin have restarted.

## Causes
`;

const THRESHOLDS = `## Thresholds

\`doctor\` reports a problem only if two consecutive checks find it. The nodes' medians are of the last minute, and of
at most 32 values.
`;
