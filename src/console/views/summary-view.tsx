import type { VNode } from 'preact';

import { formatDuration } from '../../base/format.ts';
import {
  FINDING_CAUSES,
  type Finding,
  isCurrentProblem,
  type Severity,
} from '../../health/finding-causes.ts';
import type { MemberView } from '../data/cluster-tracker.ts';
import { formatRate } from '../data/format.ts';
import type { HealthSummary, StatusTone } from '../data/health-summary.ts';

/** The symbol for each severity, so that severity is not shown by color alone. */
const SIGNS: Readonly<Record<StatusTone | 'note', string>> = { good: '✓', warn: '!', bad: '✕', note: 'i' };
const STYLES: Readonly<Record<Severity, StatusTone | 'note'>> = {
  critical: 'bad',
  warning: 'warn',
  note: 'note',
};

interface SummaryProps {
  readonly summary: HealthSummary;
  readonly members: readonly MemberView[];
  readonly errorsPerSecond: number;
}

/** The symbol of a tone. Screen readers skip it, because the words beside it say the same. */
export function StatusIcon({ tone }: { readonly tone: StatusTone | 'note' }): VNode {
  return (
    <span class={`sign ${tone}`} aria-hidden="true">
      {SIGNS[tone]}
    </span>
  );
}

export function SummaryView({ summary, members, errorsPerSecond }: SummaryProps): VNode {
  const { tone, headline, leader, term, leaderUptimeMs } = summary;
  const since =
    leaderUptimeMs === null ? 'is the leader' : `has been leader for ${formatDuration(leaderUptimeMs)}`;
  const leads = `${leader === null ? 'No leader' : `${leader} ${since}`} · term ${term}`;
  const errors = `error rate ${formatRate(errorsPerSecond)}/s`;
  return (
    <section id="summary" class={tone} aria-label="Cluster status">
      <StatusIcon tone={tone} />
      <div>
        <p class="headline" role="status">
          {headline}
        </p>
        <p class="leads">{term === 0 ? '' : `${leads} · ${errors}`}</p>
      </div>
      {/* Screen readers skip the badges, because the table of nodes has the same information. */}
      <ul class="badges" aria-hidden="true">
        {members.map((member) => nodeBadge(member, summary))}
      </ul>
    </section>
  );
}

/** Shows the node's current state. Past incidents and future risks appear only in the list of findings. */
function nodeBadge(
  { id, role, condition }: MemberView,
  { leader, findings, partition }: HealthSummary,
): VNode {
  if (partition?.isolated.includes(id) === true) return <li class="isolated">{id}</li>;
  const isTroubled = findings.some((finding) => finding.nodes.includes(id) && isCurrentProblem(finding));
  const isWorse = condition === 'responding' && isTroubled;
  // Draw non-voting members in a pale color, by reusing the CSS class `unknown`.
  const state = role === 'voter' || (role === 'replica' && condition === 'down') ? condition : 'unknown';
  return <li class={id === leader ? 'leader' : isWorse ? 'troubled' : state}>{id}</li>;
}

export function FindingList({ findings }: { readonly findings: readonly Finding[] }): VNode {
  const items = findings.map(({ cause, what, command }, index) => {
    const style = STYLES[FINDING_CAUSES[cause].level];
    // Consecutive findings with the same command show it only once, below the last of them.
    const hasRemedy = command !== null && findings[index + 1]?.command !== command;
    return (
      <li class={style} data-cause={cause}>
        <StatusIcon tone={style} />
        <span>
          {what}
          {hasRemedy && <code>{command}</code>}
        </span>
      </li>
    );
  });
  return (
    <ul id="findings" aria-label="Findings">
      {items}
    </ul>
  );
}
