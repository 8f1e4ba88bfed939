/**
 * The sessions of nodes on hold. Such a session carries no orders, and its reports stay in memory:
 * they answer orders that the state lacks. A session keeps its hold, and ends when that changes.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { certificateRevoked, type Hello, type ObservedState } from '@keelson/shared/model'
import {
  type Admission,
  type LedgerReport,
  planRollback,
  showsRollback,
} from '../../kinds/index.ts'
import { findInHistory, type HostKey, isClusterOnHold, whyNodeOnHold } from '../../state/index.ts'
import type { Pipeline } from '../../store/commit/index.ts'
import { isSealed, readRevocations } from './position-seal.ts'
import { endSession, type Session } from './session.ts'

/** Records whether the node is ahead, and what follows from that. The state shows it at once. */
export function checkHistory(
  { state, submit }: Pipeline,
  admission: Admission,
  hello: Hello,
): Promise<unknown> {
  const positions = [hello.ledgerPosition, hello.archivePosition].flatMap((one) => one ?? [])
  const fields = { hello, isSealed: positions.every((position) => isSealed(state, position)) }
  const actor = `node/${hello.node}`

  const { ledgerPosition } = hello
  const isAhead = ledgerPosition && findInHistory(state, ledgerPosition) !== 'Contained'
  const revocations = isAhead ? readRevocations(state, ledgerPosition) : []
  const rollback = showsRollback(state, hello, fields.isSealed) ? planRollback(state, 'node') : []

  // The mark on the node comes last, so that its next Hello repeats whatever a crash interrupts.
  const commands = [
    ...rollback.map((step) => admission.plain('NoteRollback', actor, step)),
    ...revocations.map((revocation) => admission.plain('RepeatRevocation', actor, { revocation })),
    admission.plain('CheckHistory', actor, fields),
  ]

  return Promise.all(commands.map((command) => submit(command)))
}

/** Adds a report to what the session knows of its node. */
export function noteLedgerReport(session: Session, observed: ObservedState): void {
  const orders = observed.stored ?? session.ledgerReport?.orders
  if (!orders || !session.summarizesLedger) return

  const known = observed.full ? undefined : session.ledgerReport
  const replicas = new Map(known?.replicas)
  const items = new Map(known?.items)
  for (const replica of observed.replicas) replicas.set(replica.volumeUid, replica)
  for (const item of observed.items ?? []) items.set(item.uid, item)

  session.ledgerReport = { orders: { ...orders, node: session.link.node }, replicas, items }
}

/** The reports of the connected nodes on hold. */
export function ledgerReports(sessions: ReadonlyMap<string, Session>): Map<string, LedgerReport> {
  return new Map(
    [...sessions].flatMap(([node, { ledgerReport, over }]) =>
      ledgerReport && !over ? [[node, ledgerReport] as const] : [],
    ),
  )
}

/**
 * Ends each session whose hold begins or ends, so that its agent says all again, and each whose
 * certificate may have turned out to be revoked.
 */
export function followHolds(
  { feed, state }: Pipeline,
  sessions: ReadonlyMap<string, Session>,
): () => void {
  let wasOnHold = isClusterOnHold(state)

  return feed.subscribe(({ changes }) => {
    for (const change of changes) {
      const session = change.kind === 'machine' ? sessions.get(change.id) : undefined
      if (session) endIfRevoked(session, change.before as HostKey, change.value as HostKey)
    }

    const isOnHold = isClusterOnHold(state)
    const changedNodes = changes.flatMap(({ id, kind }) => (kind === 'node' ? id : []))
    const nodes = isOnHold === wasOnHold ? changedNodes : [...sessions.keys()]
    wasOnHold = isOnHold

    for (const node of nodes) {
      const session = sessions.get(node)
      if (!session || Boolean(session.hold) === Boolean(whyNodeOnHold(state, node))) continue

      const message = `the hold on this node has ${session.hold ? 'ended' : 'begun'}; reconnect`
      endSession(session, new KeelsonError('UNAVAILABLE', message))
    }
  })
}

function endIfRevoked(session: Session, before?: HostKey, now?: HostKey): void {
  if ((now?.certificateGeneration ?? 0) <= (before?.certificateGeneration ?? 0)) return

  const recheck = new KeelsonError('UNAVAILABLE', 'earlier certificates are revoked; reconnect')
  endSession(
    session,
    now?.revokedAt === undefined ? recheck : certificateRevoked(session.link.node),
  )
}
