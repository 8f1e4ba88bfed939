/**
 * Sends a node its desired state whenever its generation grows. Changes made while one is in flight
 * are combined in the next. Agents that support deltas receive only the difference.
 */

import { AssertionError, KeelsonError } from '@keelson/shared/errors'
import { isOutsideUpgradeWindow, type Snapshot } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { whyNodeOnHold } from '../../state/index.ts'
import type { Change, Pipeline } from '../../store/commit/index.ts'
import { createDesiredStateCache, type DesiredStateCache } from './desired-state-cache.ts'
import { type SyncFault, syncFault } from './faults.ts'
import { createPacer } from './pacer.ts'
import { endSession, type Session, sendToAgent } from './session.ts'

/** Sends desired states to connected nodes. */
export interface DesiredStateSender {
  /** Sends the node's desired state immediately, as on every new session. */
  sendNow(session: Session): void
  /** Queues the desired state for sending, unless the node has the latest. */
  catchUp(session: Session): void
  stop(): void
}

/** A thousand constantly changing nodes each get a desired state every two seconds. */
const DOCUMENTS_PER_SECOND = 500
/** A desired state that is not stored by then no longer blocks the next one. */
const STORE_TIMEOUT_MS = 10_000
/** Between attempts to send what could not be sent. */
const RETRY_MS = 10_000

/** Follows what is committed, and keeps the nodes of `sessions` up to date. */
export function createDesiredStateSender(
  { checked = false, feed, settled, state }: Pipeline,
  clock: Clock,
  sessions: ReadonlyMap<string, Session>,
): DesiredStateSender {
  const keeper = createDesiredStateCache({
    checked,
    state,
    sentTo: (node) => sessions.get(node)?.sent,
  })

  const pacer = createPacer({
    clock,
    perSecond: DOCUMENTS_PER_SECOND,
    serve(node) {
      const session = sessions.get(node)
      if (session) sendInTurn(session)
    },
  })

  const unsubscribe = feed.subscribe(({ changes }) => {
    const urgent = changes.some(holdsWritesUp)
    for (const { id, kind } of changes) {
      const session = kind === 'generation' ? sessions.get(id) : undefined
      if (!session) continue
      if (urgent && !session.over && isBehind(session)) sendNow(session)
      else pacer.request(id)
    }
  })

  function isBehind({ faults, link, sentAt, sentGeneration }: Session): boolean {
    // A repair need not change the generation.
    if (faults.sending.length > 0 && clock.now() - sentAt >= RETRY_MS) return true
    return sentGeneration !== (state.generations.get(link.node)?.generation ?? 0)
  }

  /** Waits until the node has stored the previous desired state. */
  function sendInTurn(session: Session): void {
    if (session.over || sessions.get(session.link.node) !== session) return
    if (!isBehind(session)) return

    const stored = session.ledgerGeneration >= session.sentGeneration
    const waitedMs = clock.now() - session.sentAt
    if (stored || waitedMs >= STORE_TIMEOUT_MS) return sendNow(session)

    session.timer ??= clock.after(STORE_TIMEOUT_MS - waitedMs, () => {
      session.timer = undefined
      sendInTurn(session)
    })
  }

  function sendNow(session: Session): void {
    // A timer for this desired state would delay the next one.
    session.timer?.cancel()
    session.timer = undefined

    // What is remembered is that of the newest session.
    if (session.over || sessions.get(session.link.node) !== session) return

    // An agent from before the upgrade window would ignore fields that protect data and tenants, so
    // it keeps what it has stored. It is not disconnected, because its node would then fail over.
    if (isOutsideUpgradeWindow(state.nodes.get(session.link.node)?.status.agentVersion ?? '')) {
      return
    }

    // A hold that has just begun ends the session only once it is durable.
    if (session.hold || whyNodeOnHold(state, session.link.node)) return

    const next = build(keeper, session, checked)
    if (!next) return

    const { message, sent } = next
    session.sent = sent
    session.sentGeneration = sent.rest.generation
    session.sentAt = clock.now()

    // Memory may be ahead of the store. A node must never act on changes that a store failure then
    // loses, so the desired state is sent only when all of its inputs are durable.
    settled().then(
      () => sendToAgent(session, message),
      (error) => endSession(session, KeelsonError.from(error)),
    )
  }

  return {
    sendNow,
    catchUp(session) {
      if (isBehind(session)) pacer.request(session.link.node)
    },
    stop() {
      unsubscribe()
      pacer.stop()
    },
  }
}

/**
 * The next desired state, with its errors recorded; undefined if the node must keep its last one.
 */
function build(
  keeper: DesiredStateCache,
  session: Session,
  checked: boolean,
): ReturnType<DesiredStateCache['next']> | undefined {
  const { node } = session.link
  const faults: SyncFault[] = []
  session.faults.sending = faults

  try {
    return keeper.next(node, (subject, error) =>
      faults.push(syncFault(subject, `not sent to node ${node}`, error)),
    )
  } catch (error) {
    if (checked && error instanceof AssertionError) throw error

    faults.unshift(syncFault(`node/${node}`, 'it keeps its last desired state', error))
    session.sent = undefined
    return undefined
  }
}

/** Whether suspended writes wait for this change's desired states, which then skip the queue. */
function holdsWritesUp(change: Change): boolean {
  if (change.kind !== 'snapshot') return false

  const { heldMs = {}, stage } = change.value?.status.moment ?? {}
  if (stage === (change.before as Snapshot | undefined)?.status.moment?.stage) return false
  return stage === 'Holding' || Object.keys(heldMs).length > 0
}
