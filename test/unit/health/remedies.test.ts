/** The findings that tell an operator to change something must be true, and must name the right node. */
import { Command } from 'commander';
import { describe, expect, test } from 'vitest';

import { buildReport } from '../../../src/cli/cluster/fetch-status.ts';
import { withConnectionFlags } from '../../../src/cli/cluster/format-findings.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import type { Finding } from '../../../src/health/finding-causes.ts';
import { buildClusterReport, NO_RESPONSE } from '../../../src/health/report.ts';
import { CopyDetector } from '../../../src/server/cluster/divergence/copy-detector.ts';
import { memberId } from '../../../src/wire/names/member-id.ts';
import { knownStatus } from '../../support/known-status.ts';
import { type Change, clusterOf, GONE, IDS, withoutLinksTo } from '../cli/doctor-cases.ts';

type Case = Readonly<Record<string, Change | string>>;

const LEADERLESS = { role: 'follower', leader: null };
const SURVIVOR = { ...withoutLinksTo('n2', 'n3'), ...LEADERLESS };
const EMPTY = { ...LEADERLESS, phase: 'starting', clusterId: null, appliedIndex: 0, incarnation: 'new' };
const NEW = { ...EMPTY, awaitsInit: true };

function findingsOf(changes: Case): readonly Finding[] {
  return diagnose(clusterOf(changes)).findings;
}

function causesOf(findings: readonly Finding[]): readonly string[] {
  return findings.map(({ cause, nodes }) => [cause, ...nodes].join(' '));
}

function rejecting(code: string, message: string, ...peers: readonly string[]): Change {
  return { ...withoutLinksTo(...peers), rejectedPeers: peers.map((peer) => ({ peer, code, message })) };
}

describe('quorum loss is reported', () => {
  const replacing = { ...withoutLinksTo('n3'), ...LEADERLESS, hasVote: false, isVoter: false };
  const corrupt = { ...LEADERLESS, phase: 'repairing', waitingFor: 'fetching the state from n1' };

  test.each<[string, Case, string]>([
    ['if two disks are empty', { n1: SURVIVOR, n2: EMPTY, n3: EMPTY }, 'quorate recover --dry-run'],
    [
      'if a second disk is lost while the first is being replaced',
      { n1: SURVIVOR, n2: replacing, n3: EMPTY },
      'quorate recover --dry-run',
    ],
    [
      'if all states are corrupt',
      { n1: corrupt, n2: corrupt, n3: corrupt },
      'quorate snapshot restore --help',
    ],
    [
      'if all logs are corrupt',
      Object.fromEntries(IDS.map((id) => [id, { ...EMPTY, phase: 'repairing' }])),
      'quorate snapshot restore --help',
    ],
  ])('%s', (_, changes, command) => {
    expect(findingsOf(changes)[0]).toMatchObject({
      cause: 'no-quorum',
      what: expect.stringMatching(/^permanent quorum loss/u),
      command,
    });
  });

  const opening = { ...EMPTY, incarnation: '' };
  const restarted = { ...LEADERLESS, hasVote: false, isVoter: true };

  test.each<[string, Case]>([
    ['two nodes do not answer', { n1: SURVIVOR, n2: GONE, n3: NO_RESPONSE }],
    ['one disk is empty and one node is down', { n1: SURVIVOR, n2: EMPTY, n3: GONE }],
    ['two nodes are still opening their directories', { n1: SURVIVOR, n2: opening, n3: opening }],
    ['restarted voters do not know yet what is committed', { n1: restarted, n2: restarted, n3: restarted }],
    ['two initial members wait for the record of the bootstrap', { n1: LEADERLESS, n2: EMPTY, n3: EMPTY }],
    ['empty nodes have heard of a member that they do not list', { n1: EMPTY, n2: EMPTY, n3: EMPTY }],
    ['only empty nodes answer', { n1: GONE, n2: EMPTY, n3: EMPTY }],
    ['a node that is down may repair the others', { n1: GONE, n2: corrupt, n3: corrupt }],
  ])('but not if %s', (_, changes) => {
    const findings = findingsOf(changes);
    expect(findings).not.toEqual([]);
    for (const { what, command } of findings) {
      expect(`${what} ${command}`).not.toMatch(
        /permanent quorum loss| quorate recover rebuilds|snapshot restore/u,
      );
    }
  });
});

describe('of three nodes, the one with a mistyped cluster name is told to change', () => {
  const agreeing = rejecting('WRONG_CLUSTER', 'the names differ', 'n3');
  const mistyped = { ...NEW, ...rejecting('WRONG_CLUSTER', 'the names differ', 'n1', 'n2'), cluster: 'pord' };
  const waiting = { ...NEW, ...agreeing };

  test.each<[string, Case, RegExp]>([
    [
      'before init',
      { n1: waiting, n2: waiting, n3: mistyped },
      /Only n3 is misconfigured.* --cluster prod /u,
    ],
    [
      'before init, if it is out of reach',
      { n1: waiting, n2: waiting, n3: GONE },
      /Only n3 .* --cluster prod /u,
    ],
    ['before init, if only it answers', { n1: GONE, n2: GONE, n3: mistyped }, /Only n3 is misconfigured/u],
    ['in a running cluster', { n1: agreeing, n2: agreeing, n3: mistyped }, /restart n3 with --cluster prod/u],
    [
      'in a running cluster, if it is out of reach',
      { n1: agreeing, n2: agreeing, n3: GONE },
      /restart n3 with --cluster prod/u,
    ],
  ])('%s', (_, changes, advice) => {
    expect(findingsOf(changes).filter(({ what }) => advice.test(what))).toMatchObject([{ nodes: ['n3'] }]);
  });
});

describe('a node is named for its certificate, and the network is not blamed', () => {
  const alone = { ...withoutLinksTo('n1', 'n2'), leader: null };

  test('if it is revoked', () => {
    const withRejections = rejecting('UNAUTHENTICATED', 'it has been revoked (CERT_REVOKED)', 'n3');
    const findings = findingsOf({ n1: withRejections, n2: withRejections, n3: alone });
    expect(causesOf(findings)).toEqual(['quorum-at-risk n3', 'certificate-rejected n3']);
    expect(findings[1]?.what).toMatch(/rejected by n1, n2: it has been revoked.* --renew n3 /u);
  });

  test('if it has a foreign CA, and so rejects the others too', () => {
    const withRejections = rejecting('UNAUTHENTICATED', 'unknown CA', 'n3');
    const n3 = { ...alone, ...rejecting('UNAUTHENTICATED', 'unknown CA', 'n1', 'n2') };
    expect(causesOf(findingsOf({ n1: withRejections, n2: withRejections, n3 }))).toEqual([
      'quorum-at-risk n3',
      'certificate-rejected n3',
    ]);
  });

  test('if only the observer has seen it', () => {
    const { nodes } = clusterOf({ n1: withoutLinksTo('n3'), n2: withoutLinksTo('n3'), n3: 'unknown CA' });
    const report = buildClusterReport(nodes.map((node) => ({ ...node, isUntrusted: node.id === 'n3' })));
    expect(causesOf(diagnose(report).findings)).toEqual(['quorum-at-risk n3', 'certificate-rejected n3']);
  });
});

describe('a copy of a node', () => {
  test.each(['first', 'last'])('is distinguished from the member if it responds %s', (place) => {
    const { nodes } = clusterOf();
    const members = [{ id: 'n3', peer: '10.0.0.9:7401', client: '10.0.0.9:7400' }];
    const copy = {
      client: '10.0.0.9:7400',
      status: knownStatus('n3', { ...LEADERLESS, members }),
      error: null,
    };
    const report = buildReport(place === 'first' ? [copy, ...nodes] : [...nodes, copy], new Map());
    expect(diagnose(report).findings).toMatchObject([
      { cause: 'node-duplicate', what: expect.stringContaining('it responds at 10.0.0.9:7400') },
    ]);
  });

  const sighting = { member: memberId('n3', 'a'), address: '10.0.0.9:7401', linkId: 1 };
  const seconds = [0, 1_000, 2_000, 3_000, 4_000, 5_000];

  test('is reported after five seconds of requests, until they end', () => {
    const detector = new CopyDetector();
    expect(seconds.filter((now) => detector.record(sighting, now))).toEqual([5_000]);
    expect(detector.copies(7_000)).toEqual([{ id: 'n3', address: '10.0.0.9:7401' }]);
    expect(detector.copies(8_000)).toEqual([]);
  });

  test('is not a member that asks while its connection keeps breaking', () => {
    const detector = new CopyDetector();
    expect(seconds.filter((now) => detector.record({ ...sighting, linkId: now }, now))).toEqual([]);
  });
});

test('a printed command reaches the cluster that was examined, and shows no secret', () => {
  const source = new Command().option('--endpoints <URL>').option('--tls <DIR>').option('--user <USER>');
  source.parse(['--endpoints', 'quorate://me:secret@a:1', '--tls', 'my certs', '--user', 'me:secret'], {
    from: 'user',
  });
  const [lost] = withConnectionFlags(findingsOf({ n1: SURVIVOR, n2: EMPTY, n3: EMPTY }), source);
  expect(lost?.command).toBe("quorate recover --dry-run --endpoints quorate://a:1 --tls 'my certs'");
});
