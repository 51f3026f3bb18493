/** The public names of this directory. */

export type { Entry, MembershipEntry } from './contract/entry.ts';
export type {
  DurableState,
  LeadershipStatus,
  LogFetch,
  LogWrite,
  RaftInput,
  RaftOptions,
  RaftOutput,
  RaftResult,
  Role,
} from './contract/io.ts';
export type { MemberRecord, Membership, MembershipAt } from './contract/membership.ts';
export type {
  AppendEntries,
  InstallSnapshot,
  Message,
} from './contract/message.ts';
export type {
  HardState,
  LogIndex,
  LogPosition,
  MemberId,
  Term,
  TermRun,
  WriteSeq,
} from './contract/types.ts';
export {
  describeEntry,
  describeLeadership,
  describeMessage,
  describePosition,
  describeResult,
  describeWrite,
} from './describe.ts';
export { Raft } from './raft.ts';
export type { PeerStatus, RaftStatus } from './status.ts';
