/** The public names of this directory. */
export { InvariantError } from '../base/assert.ts';
export {
  describeEntry,
  describeLeadership,
  describeMessage,
  describePosition,
  describeResult,
  describeWrite,
} from './describe.ts';
export type { CommandEntry, Entry, MembershipEntry, NoopEntry } from './contract/entry.ts';
export type {
  DecisionContext,
  DecisionLogger,
  DurableState,
  LogFetch,
  RaftInput,
  LeadershipStatus,
  EffectiveMembership,
  RaftOutput,
  RaftOptions,
  ProposalRejectionReason,
  Role,
  RaftResult,
  LogWrite,
} from './contract/io.ts';
export type { MemberRecord, Membership, MembershipAt } from './contract/membership.ts';
export type {
  AppendEntries,
  AppendAccepted,
  AppendRejected,
  AppendResponse,
  InstallSnapshot,
  Message,
  PreVote,
  PreVoteResponse,
  PullRequest,
  PullResponse,
  TimeoutNow,
  RequestVote,
  VoteResponse,
} from './contract/message.ts';
export { Raft } from './raft.ts';
export type { PeerStatus, RaftStatus } from './status.ts';
export type {
  HardState,
  LogIndex,
  MemberId,
  LogPosition,
  ReadSeq,
  RequestRef,
  Term,
  TermRun,
  WriteSeq,
} from './contract/types.ts';
