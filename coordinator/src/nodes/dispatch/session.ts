/** Holds the in-memory state of one agent's session, with helpers to send messages and close it. */

import { KeelsonError } from '@keelson/shared/errors'
import type {
  CoordinatorMessage,
  HardwareReadings,
  Hello,
  ObservedReplica,
} from '@keelson/shared/model'
import { FOREIGN_DATA_CAPABILITY } from '@keelson/shared/model'
import type { Timer } from '@keelson/shared/runtime'
import type { LedgerReport } from '../../kinds/index.ts'
import type { SentDesiredState } from './desired-state-cache.ts'
import type { SessionFaults } from './faults.ts'

/** The transport of one session, as dispatch needs it. */
export interface AgentLink {
  /** The node named in the client certificate. */
  readonly node: string
  /** Address of the agent. */
  readonly address: string
  /** Sends at once or says no; a link that says no is too slow and is closed. */
  offer(message: CoordinatorMessage): boolean
  close(error: KeelsonError): void
  /** Resolves when it is this node's turn; if absent, there is no wait. */
  turn?(): Promise<void>
  /** Whether agent messages from seconds ago may still be unprocessed. */
  isBehind?(): boolean
  /**
   * Whether the forwarding standby is lost, in which case a disconnect says nothing about the node.
   */
  readonly isCutOff?: (() => boolean) | undefined
}

/** A session that has said hello. */
export interface Session {
  readonly link: AgentLink
  /** Sequence number of the Hello; the later of a node's two sessions wins. */
  readonly order: number
  readonly begunAt: number
  readonly bootId: string
  /** When the node was last seen before this session, if it had been offline. */
  readonly awaySince: number | undefined
  /** Why it carries no orders; undefined if it does. */
  readonly hold: string | undefined
  readonly summarizesLedger: boolean
  /** What the node has reported while on hold. */
  ledgerReport?: LedgerReport
  lastSeenAt: number
  /** Whether what it said waits for its turn or for the store: nothing more is read meanwhile. */
  isHeldBack: boolean
  appliedGeneration: number
  ledgerGeneration: number
  hasReportedReplicas: boolean
  /** The confirmed deletions that may still be in the agent's desired state, by volume UID. */
  readonly absentReplicas: Map<string, ObservedReplica>
  readings: HardwareReadings | undefined
  /** How far the node's clock was ahead at its last periodic heartbeat. */
  clockAheadMs?: number
  /** The failed units of its timers, as of that heartbeat. */
  failedJobs?: readonly string[] | undefined
  readonly tellsHolders: boolean
  readonly opensConsoles: boolean
  readonly opensDisplays: boolean
  readonly opensSsh: boolean
  readonly capturesScreens: boolean
  readonly setsGuestPasswords: boolean
  readonly tellsForeignData: boolean
  /** The last desired state sent, cached while another may follow soon. */
  sent: SentDesiredState | undefined
  readonly faults: SessionFaults
  /** Generation last sent; 0 before the first. */
  sentGeneration: number
  sentAt: number
  timer: Timer | undefined
  /** When it ended with the standby that it came by. */
  cutOffAt: number | undefined
  /** Why it is over; undefined while it is not. */
  over: KeelsonError | undefined
}

/** A session that begins now. */
export function newSession(
  link: AgentLink,
  hello: Hello,
  begun: Pick<Session, 'order' | 'begunAt' | 'awaySince' | 'hold'>,
): Session {
  const { bootId, ledgerGeneration } = hello
  return {
    link,
    ...begun,
    bootId,
    lastSeenAt: begun.begunAt,
    isHeldBack: false,
    appliedGeneration: 0,
    ledgerGeneration,
    readings: undefined,
    cutOffAt: undefined,
    faults: { sending: [], reports: new Map() },
    summarizesLedger: hello.summarizesLedger === true,
    tellsHolders: hello.tellsHolders === true,
    opensConsoles: hello.opensConsoles === true,
    opensDisplays: hello.opensDisplays === true,
    opensSsh: hello.opensSsh === true,
    capturesScreens: hello.capturesScreens === true,
    tellsForeignData: hello.capabilities.includes(FOREIGN_DATA_CAPABILITY),
    setsGuestPasswords: hello.setsGuestPasswords === true,
    sent: undefined,
    sentGeneration: 0,
    hasReportedReplicas: false,
    absentReplicas: new Map(),
    sentAt: 0,
    timer: undefined,
    over: undefined,
  }
}

/** Sends a message; an agent that does not read loses its session. */
export function sendToAgent(session: Session, message: CoordinatorMessage): void {
  if (session.over || session.link.offer(message)) return

  endSession(
    session,
    new KeelsonError('RESOURCE_EXHAUSTED', 'the agent has stopped reading from its session'),
  )
}

/** Ends a session; the agent dials again. */
export function endSession(session: Session, error: KeelsonError): void {
  if (session.over) return

  session.over = error
  session.timer?.cancel()
  session.link.close(error)
}
