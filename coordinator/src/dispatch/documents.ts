/**
 * Desired documents on their way to the hosts. There is one way to a host: its whole document, sent
 * again when its generation has grown. Changes that come while a document is on its way are sent
 * together in the next. What travels is the difference to the one before, if the agent takes that.
 */

import { AssertionError, KeelsonError } from '@keelson/shared/errors'
import type { Snapshot } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import type { Change, Pipeline } from '../commit/index.ts'
import { createDocumentKeeper, type DocumentKeeper } from './document-keeper.ts'
import { type SyncFault, syncFault } from './faults.ts'
import { createPacer } from './pacer.ts'
import { isWithheld } from './recovery.ts'
import { endSession, type Session, send } from './session.ts'

/** Documents out. */
export interface Documents {
  /** Sends the host's document now; always done on a new session. */
  sendNow(session: Session): void
  /** Sends it in its turn, if the host has not got the newest. */
  catchUp(session: Session): void
  stop(): void
}

/** A thousand hosts that change all the time get a document every two seconds each. */
const DOCUMENTS_PER_SECOND = 500
/** A document that was not stored by then does not hold back the next any longer. */
const STORE_TIMEOUT_MS = 10_000
/** Between attempts to send what could not be sent. */
const RETRY_MS = 10_000

/** Follows what is committed, and keeps the hosts of `sessions` up to date. */
export function createDocuments(
  { checked = false, feed, settled, state }: Pipeline,
  clock: Clock,
  sessions: ReadonlyMap<string, Session>,
): Documents {
  const keeper = createDocumentKeeper({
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

  /** Waits until the host has stored the document before. */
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
    // A timer for this document would hold back the next one.
    session.timer?.cancel()
    session.timer = undefined
    // What is remembered is that of the newest session.
    if (session.over || sessions.get(session.link.node) !== session) return
    // Each heartbeat tries again.
    if (isWithheld(state, session, clock.now())) return
    const next = build(keeper, session, checked)
    if (!next) return
    const { message, sent } = next
    if (session.takesDeltas) session.sent = sent
    session.sentGeneration = sent.rest.generation
    session.sentAt = clock.now()
    // The state may be ahead of the store. A host must never act on what a failed store then
    // forgets, so the document leaves only when all it was derived from is durable.
    settled().then(
      () => send(session, message),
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

/** The next document, with its faults noted; undefined if the node has to keep its last one. */
function build(
  keeper: DocumentKeeper,
  session: Session,
  checked: boolean,
): ReturnType<DocumentKeeper['next']> | undefined {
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

/** Whether writes wait for the documents that go with this: they take no turns. */
function holdsWritesUp(change: Change): boolean {
  if (change.kind !== 'snapshot') return false
  const { heldMs = {}, stage } = change.value?.status.moment ?? {}
  if (stage === (change.before as Snapshot | undefined)?.status.moment?.stage) return false
  return stage === 'Holding' || Object.keys(heldMs).length > 0
}
