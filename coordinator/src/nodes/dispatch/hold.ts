/**
 * The sessions of nodes on hold. Such a session carries no orders, and its reports stay in memory:
 * they answer orders that the state lacks. A session keeps its hold, and ends when that changes.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Hello, ObservedState } from '@keelson/shared/model'
import type { Admission, LedgerReport } from '../../kinds/index.ts'
import { isClusterOnHold, whyNodeOnHold } from '../../state/index.ts'
import type { Pipeline } from '../../store/commit/index.ts'
import { isSealed } from './position-seal.ts'
import { endSession, type Session } from './session.ts'

/** Records whether the node is ahead. The state shows the result at once. */
export function checkHistory(
  { state, submit }: Pipeline,
  admission: Admission,
  hello: Hello,
): Promise<unknown> {
  const positions = [hello.ledgerPosition, hello.archivePosition].flatMap((one) => one ?? [])
  const fields = { hello, isSealed: positions.every((position) => isSealed(state, position)) }
  return submit(admission.plain('CheckHistory', `node/${hello.node}`, fields))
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

/** Ends each session whose hold begins or ends, so that its agent says all again. */
export function followHolds(
  { feed, state }: Pipeline,
  sessions: ReadonlyMap<string, Session>,
): () => void {
  let wasOnHold = isClusterOnHold(state)

  return feed.subscribe(({ changes }) => {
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
