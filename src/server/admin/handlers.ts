/** The handler of each row of admin/routes.ts that is not raw. A missing one does not compile. */
import { MAX_ACCESS_BYTES } from '../../kv/access/access-table.ts';
import { isImport } from '../../ops/index.ts';
import { maxClientFrameBytes } from '../../wire/defaults.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { decodeOperation } from '../../wire/operations/operation-codec.ts';
import { sumUsage } from '../loop/clients/client-usage.ts';
import { parseRecoveryRequest } from '../recovery/steps.ts';
import { handleAccessChange, handlePermissions } from './access.ts';
import { handleBackupReport } from './backups.ts';
import { handleDrillMeasurements, handleEventLog } from './event-log.ts';
import type { HandledRouteName, RouteHandler } from './handler.ts';
import { handleMemberChange, handleMemberList, handlePlacement } from './members.ts';
import { handleRevisionAges } from './revision-ages.ts';

export const HANDLERS: { readonly [Name in HandledRouteName]: RouteHandler<Name> } = {
  status: (_params, { admin }) => {
    admin.node.nextStart?.refreshIfDue();
    return admin.status();
  },
  nextStart: async ({ timeoutMs }, { admin }) => ({
    problems: (await admin.node.nextStart?.check(timeoutMs)) ?? [],
  }),
  events: ({ sinceMs }, { admin }) => admin.node.events.since(sinceMs),
  clients: (_params, { admin }) => sumUsage(admin.node.current.serving?.loop.clients.usage() ?? []),
  ages: handleRevisionAges,
  permissions: handlePermissions,
  changeAccess: handleAccessChange,
  members: handleMemberList,
  changeMembers: handleMemberChange,
  place: handlePlacement,
  eventLog: handleEventLog,
  measureDrill: handleDrillMeasurements,
  reportBackup: handleBackupReport,
  recover: ({ step, request }, { admin }) => admin.node.recover(parseRecoveryRequest(step, request)),

  async transfer({ to = null }, { admin }) {
    const { id: previous, members } = admin.status();
    const ids = members.map(({ id }) => id);
    if (to !== null && !ids.includes(to)) {
      throw invalidArgumentError(`unknown node "${to}"; the nodes are ${ids.join(', ')}`);
    }
    const outcome = await admin.transfer(to);
    if (!outcome.ok) throw new QuorateError(outcome.code, outcome.reason);
    const { leader, term, leaderlessMs } = outcome;
    return { leader, previous, term, leaderlessMs };
  },

  async drill({ dryRun, ...drill }, { admin: { drills }, onSent }) {
    if (dryRun) return { ...(await drills.check(drill)), atMs: null };
    const begun = await drills.begin(drill);
    // The client measures the outage from the response on, and a leader that has failed could not send it.
    onSent(() => drills.injectFault(drill));
    return begun;
  },

  async compact({ revision, timeoutMs }, { client }) {
    const { response } = await client.write({ operation: { type: 'compact', revision }, timeoutMs });
    if (response.type !== 'compact') {
      throw new QuorateError('INTERNAL', `unexpected response to a compaction: ${response.type}`);
    }
    return { compactRevision: response.compactRevision, revision: response.revision };
  },

  /** The body is one operation of ops/imports.ts, in the encoding of the log. */
  async import({ timeoutMs }, { admin: { limits }, client, body }) {
    const decoded = decodeOperation(await body(maxClientFrameBytes(limits.maxRequestBytes)), limits);
    if (!decoded.ok) throw new QuorateError(decoded.code, decoded.message);
    if (!isImport(decoded.value)) throw invalidArgumentError(`${decoded.value.type} is not an import step`);
    return (await client.write({ operation: decoded.value, timeoutMs })).response;
  },

  async init(params, { admin, caller, body, onHangUp }) {
    // End the request with its connection. Otherwise a command that was interrupted could bootstrap a cluster
    // later.
    const hungUp = new AbortController();
    onHangUp(() => hungUp.abort());
    const record = { operation: 'init', target: admin.status().cluster };
    try {
      // Tokens travel through browsers and proxies.
      if (caller.credential?.startsWith('token:') === true) {
        throw new QuorateError(
          'PERMISSION_DENIED',
          "init requires the root user's certificate; an access token is not sufficient",
        );
      }
      const rules = await body(MAX_ACCESS_BYTES);
      const access = rules.length === 0 ? undefined : rules.toString();
      const result = await admin.node.init({ ...params, access, signal: hungUp.signal });
      admin.audit(caller, { ...record, outcome: result.isNew ? 'applied' : 'not-applied' });
      return result;
    } catch (error) {
      if (QuorateError.is(error)) {
        admin.audit(caller, { ...record, outcome: error.outcome, code: error.code });
      }
      throw error;
    }
  },
};
