/** The dashboard's entry point. Polls every node once a second and renders the results. */
import { readStatus } from '../health/status.ts';
import { Charts } from './views/charts.ts';
import { Cluster, type Member } from './data/cluster.ts';
import { happeningsIn } from './data/events.ts';
import { happeningsView } from './views/events-view.ts';
import { startKeysPanel } from './views/keys-panel.ts';
import { NodeAccess } from './data/node-access.ts';
import { linksView, nodesView } from './views/nodes-view.ts';
import { paint } from './views/paint.ts';
import { Past } from './data/past.ts';
import { readPast } from './data/past-report.ts';
import { reignsIn } from './data/leader-periods.ts';
import { leadersView, minutesShown, timelineOf } from './views/timeline-view.ts';
import { verdictOf, type Verdict } from './data/verdict.ts';
import { findingsView, verdictView } from './views/verdict-view.ts';

const ASK_EVERY_MS = 1_000;
const HAPPENINGS_SHOWN = 40;

const nodes = new NodeAccess();
const cluster = new Cluster();
const past = new Past();
/** The form in which the user enters an access token. */
const identity = partAs('identity', HTMLFormElement);
const charts = new Charts(partAs('charts', HTMLElement), show);
/** The addresses with a request in flight. A slow node is not polled again before it has answered. */
const asked = new Set<string | null>();

/**
 * Polls one node. The node that served the page is a special case: its `address` is always null, and its `id` is null
 * until it has responded once.
 */
async function ask(id: string | null, address: string | null): Promise<void> {
  const fromMs = Date.now();
  const answer = await nodes.read(address, 'v1/status');
  const period = { fromMs, untilMs: Date.now() };
  const now = performance.now();
  const report = 'json' in answer ? readStatus(answer.json) : null;
  const node = report?.id ?? id;
  const isFirst = cluster.home === null;
  if (report !== null && address === null) cluster.heardHome(report, now, period);
  else if (report !== null && id !== null) cluster.heard(id, report, now, period);
  else cluster.missed(id, 'silence' in answer ? answer.silence : 'refusing', now);
  // The first answer reveals the addresses of the other nodes, so poll them at once.
  if (isFirst && report !== null) askAll();
  show();
  if (report === null || node === null || cluster.isForeign(report)) return;
  await askForPast(node, address);
  show();
}

async function askForPast(node: string, address: string | null): Promise<void> {
  const sentAt = performance.now();
  const answer = await nodes.read(address, `v1/events?sinceMs=${past.sinceMs(node)}`);
  const heardAt = performance.now();
  const report = 'json' in answer ? readPast(answer.json, node, { sentAt, heardAt }) : null;
  if (report !== null && !past.heard(node, report, heardAt)) await askForPast(node, address);
}

function askAll(): void {
  // Send no requests while the page is hidden, as in a background tab.
  if (document.hidden) return;
  const wanted: readonly (readonly [string | null, string | null])[] = [
    [cluster.home, null],
    ...cluster.addresses,
  ];
  for (const [id, address] of wanted) {
    if (asked.has(address)) continue;
    asked.add(address);
    void ask(id, address).finally(() => asked.delete(address));
  }
}

function show(): void {
  const now = performance.now();
  const { members } = cluster;
  const verdict = verdictOf(cluster);
  const { leader, term } = verdict;
  const since = leaderSince(members, verdict, now);
  const present = leader === null || since === null ? null : { leader, term, from: since };
  const reigns = reignsIn(past.events, present);
  const name = members.find((each) => each.report !== null)?.report?.cluster ?? '';
  document.title = `${verdict.headline}${name === '' ? '' : ` · ${name}`}`;
  document.documentElement.dataset['tone'] = verdict.tone;
  paint(part('name'), [name]);
  identity.hidden = !cluster.needsToken;
  paint(part('verdict'), verdictView(verdict, members, since, now));
  paint(part('findings'), findingsView(verdict.findings));
  paint(part('nodes'), nodesView(members, leader, now));
  paint(part('links'), linksView(members));
  const minutes = minutesShown(past.knownSince, now);
  paint(part('span'), [`The last ${minutes === 1 ? 'minute' : `${minutes} minutes`}`]);
  paint(part('leaders'), [leadersView(reigns, now, charts.show(timelineOf(past, reigns, now)))]);
  paint(part('happenings'), happeningsView(happeningsIn(past.events).slice(0, HAPPENINGS_SHOWN), timeOfDay));
}

/**
 * Returns when the current leader took over, as a `performance.now()` time; null if there is no leader or the time is
 * unknown.
 */
function leaderSince(members: readonly Member[], { leader, term }: Verdict, now: number): number | null {
  const knowing = members.find(
    ({ condition, report }) =>
      condition === 'answers' && report?.term === term && report.leader === leader && report.ledForMs >= 0,
  );
  return knowing?.report ? now - knowing.report.ledForMs : null;
}

function timeOfDay(at: number): string {
  return new Date(Date.now() - (performance.now() - at)).toLocaleTimeString();
}

function part(id: string): Element {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`the page has no part ${id}`);
  return found;
}

function partAs<T extends Element>(id: string, kind: new () => T): T {
  const found = part(id);
  if (found instanceof kind) return found;
  throw new Error(`${id} is no ${kind.name}`);
}

identity.addEventListener('submit', (event) => {
  event.preventDefault();
  nodes.identify(partAs('token', HTMLInputElement).value);
  askAll();
});
startKeysPanel(
  {
    form: partAs('find', HTMLFormElement),
    prefix: partAs('prefix', HTMLInputElement),
    keys: part('keys'),
    value: part('value'),
  },
  async (path) => {
    const answering = cluster.members.filter(({ condition }) => condition === 'answers');
    const node = answering.find(({ id }) => id === cluster.home) ?? answering[0];
    const address = node === undefined || node.id === cluster.home ? null : node.address;
    return { node: node?.id ?? '', answer: await nodes.read(address, path) };
  },
);
document.addEventListener('visibilitychange', askAll);
setInterval(askAll, ASK_EVERY_MS);
askAll();
