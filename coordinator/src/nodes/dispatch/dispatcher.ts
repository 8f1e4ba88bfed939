/**
 * The coordinator's side of agent sessions: admits nodes, receives reports and sends desired
 * states. Inventory and status changes are written to the store; heartbeats, metrics and addresses
 * stay in memory.
 */

import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { AgentMessage, CoordinatorMessage, Hello, ObservedState } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import type { LedgerReport, NodePresence } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { createRecentMetrics, type RecentMetrics } from '../../telemetry/metrics-history/index.ts'
import { createAgentRequests } from './agent-requests.ts'
import { type Console, type ConsoleKind, createConsoles } from './consoles.ts'
import { createDesiredStateSender } from './desired-state-sender.ts'
import type { SyncFault } from './faults.ts'
import {
  createForeignDataRequests,
  type ForeignData,
  type ForeignDataRequest,
} from './foreign-data.ts'
import { createGuestPasswordRequests, type GuestPasswordRequest } from './guest-passwords.ts'
import { followHolds, ledgerReports, noteLedgerReport } from './hold.ts'
import { askForHolders, HOLDERS_TIMEOUT_MS } from './holders.ts'
import { createPoolKeyRequests, type PoolKeyRequest } from './pool-keys.ts'
import { mergeMetricsWithRates } from './rates.ts'
import { withRepeatedDeletions } from './repeated-deletions.ts'
import { recordInventory, recordObserved } from './reports.ts'
import { createScreenshotRequests } from './screenshots.ts'
import { type AgentLink, endSession, type Session, sendToAgent } from './session.ts'
import { createSessionAdmission, type SessionAdmissionOptions } from './session-admission.ts'

/** One session as its transport drives it. */
export interface AgentSession {
  /** Takes one message; resolves when it is durable, so that a fast agent is held back. */
  receive(message: AgentMessage): Promise<void>
  /** The transport is gone. */
  ended(): void
}

/** What dispatch needs. */
export interface DispatcherOptions extends SessionAdmissionOptions {
  readonly onError: (node: string, message: string) => void
}

/** Sessions of all nodes. */
export interface Dispatcher {
  accept(link: AgentLink): AgentSession
  presence(node: string): NodePresence | undefined
  readonly readings: RecentMetrics
  /** What the connected nodes on hold have. */
  ledgerReports(): ReadonlyMap<string, LedgerReport>
  /** What cannot be exchanged with the connected nodes. */
  faults(): readonly SyncFault[]
  /**
   * The current holders of volumes on a node, one sentence each; undefined if the node does not
   * report them. Throws like `askForHolders`.
   */
  holdersOf(node: string, volumeUids: readonly string[]): Promise<readonly string[] | undefined>
  /** Opens a VM's console on its node; undefined if the node offers no consoles. */
  openConsole(node: string, vmUid: string, kind?: ConsoleKind): Console | undefined
  /** Whether the node is connected and relays VNC displays. */
  hasDisplays(node: string): boolean
  /** A screenshot of a VM on a node; throws like `Screens.capture`. */
  captureScreen(node: string, vmUid: string): Promise<Uint8Array>
  /** Gets or uses a pool's recovery key; raises as `PoolKeyRequests.ask`. */
  usePoolKey(node: string, request: PoolKeyRequest): Promise<string>
  /** Lists a node's foreign volumes, or deletes one of them. */
  foreignData(node: string, request: ForeignDataRequest): Promise<ForeignData>
  /** Sets a password in a guest; raises as `GuestPasswordRequests.ask`. */
  setGuestPassword(node: string, request: GuestPasswordRequest): Promise<void>
  /** Closes the session of a node that was marked offline, so it reconnects with a full report. */
  expel(node: string): void
  /** Ends every session; agents dial again. */
  stop(error: KeelsonError): void
}

/** A cached desired state is dropped after this long unchanged, and the next is sent in full. */
const REMEMBERED_MS = 60_000
const SECOND_HELLO = 'protocol error: the agent sent a second Hello in one session'
/** Messages that cost less than waiting for a turn does. */
const AT_ONCE: ReadonlySet<AgentMessage['type']> = new Set(['heartbeat', 'console'])

/** Starts dispatch on a pipeline. */
export function createDispatcher(options: DispatcherOptions): Dispatcher {
  const { admission, clock, heartbeatIntervalMs, pipeline } = options
  const sessions = new Map<string, Session>()
  const readings = createRecentMetrics()
  const holders = createAgentRequests<readonly string[]>(clock, HOLDERS_TIMEOUT_MS)
  const screens = createScreenshotRequests(clock)
  const poolKeys = createPoolKeyRequests(clock)
  const foreignData = createForeignDataRequests(clock)
  const passwords = createGuestPasswordRequests(clock)
  const consoles = createConsoles()
  const documents = createDesiredStateSender(pipeline, clock, sessions)
  const door = createSessionAdmission(options, sessions)
  const stopFollowingHolds = followHolds(pipeline, sessions)

  const unsubscribe = pipeline.feed.subscribe(({ changes }) => {
    for (const { id, kind, value } of changes) {
      if (kind !== 'node' || value) continue

      readings.forget(id)
      door.forget(id)
    }
  })

  async function begin(link: AgentLink, hello: Hello, isOver: () => boolean): Promise<Session> {
    if (link.turn) await link.turn()

    const session = await door.letIn(link, hello, isOver)
    sendToAgent(session, welcomeTo(pipeline.state, session, heartbeatIntervalMs))

    // Always sent on a new session, because the agent acts fully only on one from this session.
    documents.sendNow(session)
    return session
  }

  async function handle(session: Session, message: AgentMessage): Promise<void> {
    // What was still on its way when the session ended may be older than what the next one says.
    if (session.over) throw session.over

    session.lastSeenAt = clock.now()

    switch (message.type) {
      case 'hello':
        throw new KeelsonError('INVALID_ARGUMENT', SECOND_HELLO)
      case 'heartbeat':
        noteHeartbeat(session, message, readings)
        return documents.catchUp(session)
      case 'inventory':
        return session.hold ? undefined : recordInventory(pipeline, admission, session, message)
      case 'holders':
        return holders.answered(message.id, message.holders)
      case 'screen':
        return screens.answered(message)
      case 'poolKey':
        return poolKeys.answered(session, message)
      case 'foreignData':
        return foreignData.answered(session, message)
      case 'guestPassword':
        return passwords.answered(session, message)
      case 'console':
        return consoles.said(session.link, message)
      case 'observed':
        if (session.hold) return noteLedgerReport(session, message.observed)

        session.appliedGeneration = message.observed.appliedGeneration
        // What was carried out was stored.
        session.ledgerGeneration = Math.max(session.ledgerGeneration, session.appliedGeneration)
        documents.catchUp(session)
        return recordReport(options, session, message.observed)
    }
  }

  function ended(session: Session): void {
    if (session.link.isCutOff?.()) session.cutOffAt = clock.now()

    consoles.lost(session.link)
  }

  return {
    accept: (link) => acceptSession((...said) => begin(link, ...said), handle, ended),
    readings,
    ledgerReports: () => ledgerReports(sessions),
    faults: () => [...sessions.values()].flatMap(faultsOf),
    holdersOf: (node, volumeUids) => askForHolders(holders, sessions.get(node), volumeUids),
    openConsole(node, vmUid, kind) {
      const session = sessions.get(node)
      if (!session || !canOpen(session, kind)) return undefined
      return consoles.open(session.link, vmUid, (message) => sendToAgent(session, message), kind)
    },
    hasDisplays: (node) => canOpen(sessions.get(node), 'display'),
    captureScreen: (node, vmUid) => screens.capture(sessions.get(node), vmUid),
    usePoolKey: (node, request) => poolKeys.ask(sessions.get(node), request),
    foreignData: (node, request) => foreignData.ask(sessions.get(node), request),
    setGuestPassword: (node, request) => passwords.ask(sessions.get(node), request),
    presence: (node) => presenceOf(sessions.get(node), door.arrivedAt(node), clock),
    expel: (node) => expel(sessions.get(node)),
    stop(error) {
      door.close(error)
      unsubscribe()
      stopFollowingHolds()
      documents.stop()
      endAll(sessions, error, options.onError)
    },
  }
}

function expel(session: Session | undefined): void {
  if (session) {
    endSession(session, new KeelsonError('UNAVAILABLE', "the agent's heartbeat timed out"))
  }
}

function canOpen(session: Session | undefined, kind: ConsoleKind | undefined): boolean {
  if (!session || session.over) return false
  if (typeof kind === 'object') return session.opensSsh
  return kind === 'display' ? session.opensDisplays : session.opensConsoles
}

async function recordReport(
  options: DispatcherOptions,
  session: Session,
  observed: ObservedState,
): Promise<void> {
  const { admission, pipeline } = options

  // A full report ends a gap in the replicas' reports. An agent that has lost its ledger begins
  // with an empty one, and reports its replicas only after it has received its desired state.
  const full = observed.full || !session.hasReportedReplicas
  session.hasReportedReplicas ||= observed.replicas.length > 0

  const replicas = withRepeatedDeletions(pipeline.state, session, observed)
  await recordObserved(pipeline, admission, session, { ...observed, full, replicas })
}

function noteHeartbeat(
  session: Session,
  heartbeat: Extract<AgentMessage, { type: 'heartbeat' }>,
  log: RecentMetrics,
): void {
  if (heartbeat.readings) {
    session.readings = mergeMetricsWithRates(session.readings, heartbeat.readings)
    log.add(session.link.node, session.lastSeenAt, heartbeat.readings)
  }

  if (heartbeat.sentAt !== undefined) {
    session.clockAheadMs = heartbeat.sentAt - session.lastSeenAt
    session.failedJobs = heartbeat.failedJobs
  }

  if (session.lastSeenAt - session.sentAt >= REMEMBERED_MS) session.sent = undefined

  session.ledgerGeneration = heartbeat.ledgerGeneration
}

function faultsOf({ faults, over }: Session): readonly SyncFault[] {
  return over ? [] : [...faults.sending, ...faults.reports.values()]
}

function presenceOf(
  session: Session | undefined,
  arrivedAt: number | undefined,
  clock: Clock,
): NodePresence | undefined {
  // Who is not listened to is not silent.
  const isUnheard = session?.isHeldBack || (session?.link.isBehind?.() && !session.over)
  const lastSeenAt = isUnheard ? clock.now() : (session?.lastSeenAt ?? arrivedAt)
  if (lastSeenAt === undefined) return undefined

  const connected = session !== undefined && !session.over
  const appliedGeneration = session?.appliedGeneration ?? 0
  const { cutOffAt, readings } = session ?? {}
  const clockAheadMs = connected ? session.clockAheadMs : undefined
  const failedJobs = connected ? session.failedJobs : undefined
  return { connected, lastSeenAt, appliedGeneration, readings, cutOffAt, clockAheadMs, failedJobs }
}

function endAll(
  sessions: ReadonlyMap<string, Session>,
  error: KeelsonError,
  onError: DispatcherOptions['onError'],
): void {
  for (const [node, session] of sessions) {
    try {
      endSession(session, error)
    } catch (failure) {
      onError(node, errorChain(failure))
    }
  }
}

function welcomeTo(
  state: StateView,
  { hold, link: { node } }: Session,
  heartbeatIntervalMs: number,
): CoordinatorMessage {
  const inventoryHashes: Record<string, string> = {}
  for (const id of state.inventory.idsWithPrefix(`${node}/`)) {
    const { meta } = state.inventory.get(id)!
    inventoryHashes[meta.name] = meta.sha256
  }

  const clusterId = state.cluster.get('info')?.clusterId ?? ''
  const history = hold ? { hold, wantsStored: true } : { confirmsHistory: true }
  return {
    type: 'welcome',
    welcome: { clusterId, heartbeatIntervalMs, inventoryHashes, ...history },
  }
}

/** A session that begins with hello. */
function acceptSession(
  begin: (hello: Hello, isOver: () => boolean) => Promise<Session>,
  handle: (session: Session, message: AgentMessage) => Promise<void>,
  forget: (session: Session) => void,
): AgentSession {
  let session: Session | undefined
  let over = false

  async function inTurn(session: Session, message: AgentMessage): Promise<void> {
    session.isHeldBack = true

    try {
      if (session.link.turn) await session.link.turn()

      await handle(session, message)
    } finally {
      session.isHeldBack = false
    }
  }

  return {
    async receive(message) {
      if (session && AT_ONCE.has(message.type)) return handle(session, message)
      if (session) return inTurn(session, message)

      if (message.type !== 'hello') {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          'protocol error: an agent session must start with Hello',
        )
      }

      session = await begin(message.hello, () => over)
    },
    ended() {
      over = true
      if (!session) return

      session.over ??= new KeelsonError('CANCELLED', 'the agent session has ended')
      session.sent = undefined
      session.timer?.cancel()
      forget(session)
    },
  }
}
