/** The dashboard's entry point. Polls every node once a second and renders the results. */
import { parseStatus } from '../health/status.ts';
import { Charts } from './views/charts.ts';
import { ClusterTracker, type MemberView } from './data/cluster-tracker.ts';
import { mergeEvents } from './data/events.ts';
import { startKeysPanel } from './views/keys-panel.ts';
import { NodeHttpClient } from './data/node-http-client.ts';
import { connectionMatrixView, nodesView } from './views/nodes-view.ts';
import { patchChildren } from './views/patch-dom.ts';
import { EventHistory } from './data/event-history.ts';
import { parseEventsReport } from './data/events-report.ts';
import { toLeaderPeriods } from './data/leader-periods.ts';
import { eventsView, leadersView, minutesShown, timelineOf } from './views/timeline-view.ts';
import { summarizeHealth, type HealthSummary } from './data/health-summary.ts';
import { findingsView, summaryView } from './views/summary-view.ts';
import { zonesView } from './views/zones-view.ts';

const POLL_INTERVAL_MS = 1_000;
const EVENTS_SHOWN = 40;

const nodes = new NodeHttpClient();
const cluster = new ClusterTracker();
const eventHistory = new EventHistory();
/** The form in which the user enters an access token. */
const identity = typedElementById('identity', HTMLFormElement);
const charts = new Charts(typedElementById('charts', HTMLElement), render);
/** The addresses with a request in flight. A slow node is not polled again before it has answered. */
const inFlight = new Set<string | null>();

/**
 * Polls one node. The node that served the page is a special case: its `address` is always null, and its `id` is null
 * until it has responded once.
 */
async function pollNode(id: string | null, address: string | null): Promise<void> {
  const fromMs = Date.now();
  const response = await nodes.fetchJson(address, 'v1/status');
  const period = { fromMs, untilMs: Date.now() };
  const now = performance.now();
  const report = 'json' in response ? parseStatus(response.json) : null;
  const node = report?.id ?? id;
  const isFirst = cluster.homeNodeId === null;
  if (report !== null && address === null) cluster.recordHomeStatus(report, now, period);
  else if (report !== null && id !== null) cluster.recordStatus(id, report, now, period);
  else cluster.recordFailure(id, 'failure' in response ? response.failure : 'rejecting', now);
  // The first response reveals the addresses of the other nodes, so poll them at once.
  if (isFirst && report !== null) pollAll();
  render();
  if (report === null || node === null || cluster.isOtherCluster(report)) return;
  await pollEvents(node, address);
  render();
}

async function pollEvents(node: string, address: string | null): Promise<void> {
  const sentAt = performance.now();
  const response = await nodes.fetchJson(address, `v1/events?sinceMs=${eventHistory.sinceMs(node)}`);
  const receivedAt = performance.now();
  const report = 'json' in response ? parseEventsReport(response.json, node, { sentAt, receivedAt }) : null;
  if (report !== null && !eventHistory.add(node, report, receivedAt)) await pollEvents(node, address);
}

function pollAll(): void {
  // Send no requests while the page is hidden, as in a background tab.
  if (document.hidden) return;
  const wanted: readonly (readonly [string | null, string | null])[] = [
    [cluster.homeNodeId, null],
    ...cluster.addresses,
  ];
  for (const [id, address] of wanted) {
    if (inFlight.has(address)) continue;
    inFlight.add(address);
    void pollNode(id, address).finally(() => inFlight.delete(address));
  }
}

function render(): void {
  const now = performance.now();
  const { members } = cluster;
  const summary = summarizeHealth(cluster);
  const { leader, term } = summary;
  const since = leaderSince(members, summary, now);
  const present = leader === null || since === null ? null : { leader, term, from: since };
  const periods = toLeaderPeriods(eventHistory.events, present);
  const name = members.find((each) => each.report !== null)?.report?.cluster ?? '';
  document.title = `${summary.headline}${name === '' ? '' : ` · ${name}`}`;
  document.documentElement.dataset['tone'] = summary.tone;
  patchChildren(elementById('name'), [name]);
  identity.hidden = !cluster.needsToken;
  patchChildren(elementById('summary'), summaryView(summary, members, since, now));
  patchChildren(elementById('findings'), findingsView(summary.findings));
  typedElementById('zones-section', HTMLElement).hidden = summary.zones.length === 0;
  patchChildren(elementById('zones'), zonesView(summary.zones));
  patchChildren(elementById('nodes'), nodesView(members, leader, now));
  patchChildren(elementById('links'), connectionMatrixView(members));
  const minutes = minutesShown(eventHistory.knownSince, now);
  patchChildren(elementById('span'), [`The last ${minutes === 1 ? 'minute' : `${minutes} minutes`}`]);
  patchChildren(elementById('leaders'), [
    leadersView(periods, now, charts.drawTimeline(timelineOf(eventHistory, periods, now))),
  ]);
  patchChildren(
    elementById('events'),
    eventsView(mergeEvents(eventHistory.events).slice(0, EVENTS_SHOWN), timeOfDay),
  );
}

/**
 * Returns when the current leader took over, as a `performance.now()` time; null if there is no leader or the time is
 * unknown.
 */
function leaderSince(
  members: readonly MemberView[],
  { leader, term }: HealthSummary,
  now: number,
): number | null {
  const knowing = members.find(
    ({ condition, report }) =>
      condition === 'responding' && report?.term === term && report.leader === leader && report.ledForMs >= 0,
  );
  return knowing?.report ? now - knowing.report.ledForMs : null;
}

function timeOfDay(at: number): string {
  return new Date(Date.now() - (performance.now() - at)).toLocaleTimeString();
}

function elementById(id: string): Element {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`the page has no element with id ${id}`);
  return found;
}

function typedElementById<T extends Element>(id: string, kind: new () => T): T {
  const found = elementById(id);
  if (found instanceof kind) return found;
  throw new Error(`element ${id} is not an ${kind.name}`);
}

identity.addEventListener('submit', (event) => {
  event.preventDefault();
  nodes.setToken(typedElementById('token', HTMLInputElement).value);
  pollAll();
});
startKeysPanel(
  {
    form: typedElementById('find', HTMLFormElement),
    prefix: typedElementById('prefix', HTMLInputElement),
    keys: elementById('keys'),
    value: elementById('value'),
  },
  async (path) => {
    const answering = cluster.members.filter(({ condition }) => condition === 'responding');
    const node = answering.find(({ id }) => id === cluster.homeNodeId) ?? answering[0];
    const address = node === undefined || node.id === cluster.homeNodeId ? null : node.address;
    return { node: node?.id ?? '', response: await nodes.fetchJson(address, path) };
  },
);
document.addEventListener('visibilitychange', pollAll);
setInterval(pollAll, POLL_INTERVAL_MS);
pollAll();
