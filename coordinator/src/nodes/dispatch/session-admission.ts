/**
 * Admits an agent session: records its Hello, and rejects a clone that uses the same node identity.
 */

import { KeelsonError } from '@keelson/shared/errors'
import type { Hello, Node } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { type Admission, hasReplicationChanged } from '../../kinds/index.ts'
import { replicationPeerNodes, whyNodeOnHold } from '../../state/index.ts'
import type { Pipeline } from '../../store/commit/index.ts'
import { checkHistory } from './hold.ts'
import { chunks } from './reports.ts'
import { type AgentLink, endSession, newSession, type Session } from './session.ts'

export interface SessionAdmissionOptions {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
  readonly heartbeatIntervalMs: number
}

/** Peers whose desired state gets a new generation in one transaction. */
const PEERS_AT_ONCE = 100

/** Admits agent sessions. */
export interface SessionAdmission {
  /**
   * Admits a Hello as a session in `sessions`, replacing any older one. Throws PERMISSION_DENIED if
   * the agent claims to be another node, and CANCELLED, ABORTED or UNAVAILABLE if it must
   * reconnect.
   */
  letIn(link: AgentLink, hello: Hello, isOver: () => boolean): Promise<Session>
  /** When a node that has no session yet sent its Hello. */
  arrivedAt(node: string): number | undefined
  forget(node: string): void
  /** Stops admitting sessions. */
  close(error: KeelsonError): void
}

/** Admits agents into a map of sessions. */
export function createSessionAdmission(
  options: SessionAdmissionOptions,
  sessions: Map<string, Session>,
): SessionAdmission {
  const { admission, clock, pipeline } = options
  const { state, submit } = pipeline
  const refuseClone = createCloneGuard(options)
  const arrivals = new Map<string, number>()
  let hellos = 0
  let closed: KeelsonError | undefined

  /** Returns whether the node was on hold. */
  async function record({ address, node }: AgentLink, hello: Hello): Promise<boolean> {
    if (hello.node !== node) {
      throw new KeelsonError(
        'PERMISSION_DENIED',
        `the certificate was issued to node "${node}" and is not valid for "${hello.node}"`,
      )
    }

    const before = state.nodes.get(node)
    const checked = checkHistory(pipeline, admission, hello)

    // A reboot or a new address raises generations, which would hide that other nodes are ahead.
    // The node says both again when its hold ends.
    const facts = before && whyNodeOnHold(state, node) ? withKnownBoot(hello, before) : hello
    const recorded = submit(
      admission.plain('RecordHello', `node/${node}`, { hello: facts, address }),
    )

    await Promise.all([checked, recorded])

    if (facts !== hello) return true
    if (before && hasReplicationChanged(before, hello, address)) await tellPeers(options, node)
    return false
  }

  return {
    async letIn(link, hello, isOver) {
      const order = hellos++
      const { node } = link
      const known = sessions.get(node)
      if (known && hello.node === node) await refuseClone(known, link, hello)

      // The node counts as alive from here on, even while its Hello is being committed.
      if (known) known.lastSeenAt = clock.now()
      else arrivals.set(node, clock.now())

      const awaySince = state.nodes.get(node)?.status.offlineSince
      const wasOnHold = await record(link, hello).catch((error) => {
        arrivals.delete(node)
        throw error
      })

      const older = sessions.get(node)
      // While this was made durable, the agent may have given the session up and begun another.
      if (isOver()) {
        throw new KeelsonError('CANCELLED', 'the agent session closed during its handshake')
      }

      if (older && older.order > order) throw newerSession(node)
      if (closed) throw closed

      // The node was marked offline for a timeout before this Hello; only a new one brings it
      // online.
      if (state.nodes.get(node)?.status.phase !== 'Online') {
        throw new KeelsonError(
          'UNAVAILABLE',
          'the node was marked offline while connecting; reconnect',
        )
      }

      const hold = whyNodeOnHold(state, node)
      if (wasOnHold && !hold) {
        throw new KeelsonError('UNAVAILABLE', 'the hold on this node has ended; reconnect')
      }

      const session = newSession(link, hello, { order, begunAt: clock.now(), awaySince, hold })
      sessions.set(node, session)
      arrivals.delete(node)
      if (older) endSession(older, newerSession(node))
      return session
    },
    arrivedAt: (node) => arrivals.get(node),
    forget: (node) => void arrivals.delete(node),
    close(error) {
      closed = error
    },
  }
}

function withKnownBoot({ replication: _, ...hello }: Hello, { status }: Node): Hello {
  const { bootId, replication } = status
  return { ...hello, bootId, ...(replication && { replication }) }
}

function newerSession(node: string): KeelsonError {
  return new KeelsonError('ABORTED', `node "${node}" has a newer session`)
}

/**
 * Rejects cloned nodes. A rebooted node stops sending first, so a second boot ID while the first is
 * still active is a clone with the same identity. Each clone is reported once.
 */
function createCloneGuard({
  admission,
  clock,
  heartbeatIntervalMs,
  pipeline,
}: SessionAdmissionOptions) {
  /** Boot IDs of rejected clones. */
  const clones = new Set<string>()

  return async (known: Session, link: AgentLink, { bootId }: Hello): Promise<void> => {
    if (known.over || known.bootId === bootId) return
    if (clock.now() - known.lastSeenAt > 2 * heartbeatIntervalMs) return

    const { node } = link
    const addresses = [known.link.address, link.address] as const
    const isNews = !clones.has(bootId)
    clones.add(bootId)

    const report = admission.plain('ReportClone', `node/${node}`, { node, addresses })
    if (isNews) await pipeline.submit(report)
    throw new KeelsonError(
      'ALREADY_EXISTS',
      `another agent is connected as node "${node}" from ${known.link.address}: is this a clone?`,
    )
  }
}

/**
 * Sends the node's reported address to its peers. An interruption is harmless, because agents get
 * the current desired state when they connect to the next coordinator.
 */
async function tellPeers(
  { admission, pipeline }: SessionAdmissionOptions,
  node: string,
): Promise<void> {
  await Promise.all(
    chunks(replicationPeerNodes(pipeline.state, node), PEERS_AT_ONCE).map((nodes) =>
      pipeline.submit(admission.plain('RefreshDocuments', `node/${node}`, { nodes })),
    ),
  )
}
