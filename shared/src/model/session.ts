/**
 * Defines the messages that an agent and the coordinator exchange, as the state machines on both
 * sides see them.
 */
import type {
  ArchiveAnswer,
  ArchiveWrite,
  ConsoleInput,
  ConsoleOutput,
  DesiredDelta,
  DesiredState,
  ForeignDataAnswer,
  ForeignDataQuestion,
  GuestPasswordAnswer,
  GuestPasswordQuestion,
  Heartbeat,
  Hello,
  HoldersAnswer,
  HoldersQuestion,
  ObservedState,
  PoolKeyAnswer,
  PoolKeyQuestion,
  ScreenPicture,
  ScreenQuestion,
  SealedPosition,
  TrustNotice,
  Welcome,
} from '../gen/model/index.ts'
import type { HardwareSection } from './hardware/index.ts'

/** A transaction in the history of a cluster. */
export type Position = Pick<SealedPosition, 'sequence' | 'term'>

/** From agent to coordinator. */
export type AgentMessage =
  | { readonly type: 'hello'; readonly hello: Hello }
  | ({ readonly type: 'heartbeat' } & Heartbeat)
  | { readonly type: 'inventory'; readonly sections: readonly HardwareSection[] }
  | { readonly type: 'observed'; readonly observed: ObservedState }
  | ({ readonly type: 'holders' } & HoldersAnswer)
  | ({ readonly type: 'console' } & ConsoleOutput)
  | ({ readonly type: 'screen' } & ScreenPicture)
  | ({ readonly type: 'foreignData' } & ForeignDataAnswer)
  | ({ readonly type: 'poolKey' } & PoolKeyAnswer)
  | ({ readonly type: 'guestPassword' } & GuestPasswordAnswer)
  | ({ readonly type: 'archive' } & ArchiveAnswer)

/** From coordinator to agent. */
export type CoordinatorMessage =
  | { readonly type: 'welcome'; readonly welcome: Welcome }
  | { readonly type: 'desired'; readonly desired: DesiredState }
  | { readonly type: 'delta'; readonly delta: DesiredDelta }
  | ({ readonly type: 'holders' } & HoldersQuestion)
  | ({ readonly type: 'console' } & ConsoleInput)
  | ({ readonly type: 'screen' } & ScreenQuestion)
  | ({ readonly type: 'foreignData' } & ForeignDataQuestion)
  | ({ readonly type: 'poolKey' } & PoolKeyQuestion)
  | ({ readonly type: 'guestPassword' } & GuestPasswordQuestion)
  | ({ readonly type: 'archive' } & ArchiveWrite)
  | ({ readonly type: 'trust' } & TrustNotice)
  | { readonly type: 'coordinators'; readonly addresses: readonly string[] }

/** The lists in a node's observed state. */
export type ObservedLists = Omit<
  ObservedState,
  'appliedGeneration' | 'full' | 'observedAt' | 'stored'
>

/** The same with all that was observed, by uid. */
export type ObservedItems = { readonly appliedGeneration: number } & {
  readonly [List in keyof ObservedLists]-?: ReadonlyMap<
    string,
    NonNullable<ObservedLists[List]>[number]
  >
}
