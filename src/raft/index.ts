/** The public names of this directory. */
export {
  describeEntry,
  describeLeadership,
  describeMessage,
  describePosition,
  describeResult,
  describeWrite,
} from './describe.ts';
export type { Entry, MembershipEntry } from './contract/entry.ts';
export type {
  DurableState,
  LogFetch,
  RaftInput,
  LeadershipStatus,
  RaftOutput,
  RaftOptions,
  Role,
  RaftResult,
  LogWrite,
} from './contract/io.ts';
export type { MemberRecord, Membership, MembershipAt } from './contract/membership.ts';
export type {
  AppendEntries,
  InstallSnapshot,
  Message,
} from './contract/message.ts';
export { Raft } from './raft.ts';
export type { PeerStatus, RaftStatus } from './status.ts';
export type {
  HardState,
  LogIndex,
  MemberId,
  LogPosition,
  Term,
  TermRun,
  WriteSeq,
} from './contract/types.ts';
