/**
 * Sends CA rotation notices and coordinator addresses to connected agents, and closes the sessions
 * of revoked nodes.
 */
import type { KeelsonError } from '@keelson/shared/errors'
import {
  certificateRevoked,
  type NodeTrust,
  sameData,
  type TrustNotice,
} from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { LoadedCas } from './keyring.ts'

/** Each notice causes two handshakes and a signature, so a large cluster gets them gradually. */
const NOTICES_PER_PASS = 10

/** An agent's stream, from its authentication on. */
export interface NodeSession {
  readonly node: string
  /** Returns false if the notice has to wait. */
  offer(notice: TrustNotice): boolean
  /** Returns false if the list has to wait. */
  offerCoordinators(addresses: readonly string[]): boolean
  close(error: KeelsonError): void
}

/** The streams that are open on this coordinator. */
export interface NodeSessions {
  add(session: NodeSession): Disposable
  closeRevoked(node: string): void
  /** Sends the coordinators' addresses to the sessions that do not have this list yet. */
  announce(addresses: readonly string[]): void
  /** Sends the next few notices. A cluster that has never rotated its CA sends none. */
  notify(state: StateView, authorities: LoadedCas): void
}

/** Starts with no sessions. */
export function createNodeSessions(): NodeSessions {
  const sessions = new Set<NodeSession>()
  let waiting = new Set<NodeSession>()
  let uninformed = new Set<NodeSession>()
  let coordinators: readonly string[] = []
  let announced: NodeTrust | undefined
  return {
    add(session) {
      sessions.add(session)
      waiting.add(session)
      uninformed.add(session)
      return {
        [Symbol.dispose]() {
          sessions.delete(session)
          waiting.delete(session)
          uninformed.delete(session)
        },
      }
    },
    closeRevoked(node) {
      for (const session of sessions) {
        if (session.node === node) session.close(certificateRevoked(node))
      }
    },
    announce(addresses) {
      if (!sameData(coordinators, addresses)) uninformed = new Set(sessions)

      coordinators = addresses

      for (const session of uninformed) {
        if (session.offerCoordinators(addresses)) uninformed.delete(session)
      }
    },
    notify(state, { nodeTrust: wanted, record }) {
      if (!record.next && !record.rotated) return
      if (!sameData(announced, wanted)) waiting = new Set(sessions)

      announced = wanted
      let sent = 0
      for (const session of waiting) {
        const wantsReport = !sameData(state.hostKeys.get(session.node)?.trust, wanted)
        if (!session.offer({ wanted, wantsReport })) continue

        waiting.delete(session)
        if (++sent === NOTICES_PER_PASS) return
      }
    },
  }
}
