/**
 * Keeps every coordinator up to date with the stored cluster CA, and advances a CA rotation on the
 * leader.
 */
import { type ReconcileLoop, startReconcileLoop } from '@keelson/shared/runtime'
import type { Term } from '../api/index.ts'
import type { Keyring, NodeSessions } from '../auth/authority/index.ts'
import { canReissue } from '../kinds/index.ts'
import type { CoordinatorDeps } from './dependencies.ts'
import type { LastKnownTerm } from './last-known-state.ts'

/** A standby has no feed to subscribe to. An idle pass compares two references. */
const PERIOD_MS = 250

interface Sources {
  readonly keyring: Keyring
  readonly nodeSessions: NodeSessions
  readonly recall: LastKnownTerm
  /** Undefined on a standby. */
  readonly term: () => Term | undefined
}

/** Starts the loop. All progress is in the store, so a new leader continues a rotation. */
export function startCaRotationLoop(
  { clock, log, rng }: CoordinatorDeps,
  { keyring, nodeSessions, recall, term }: Sources,
): ReconcileLoop {
  return startReconcileLoop({
    name: 'authority',
    clock,
    rng,
    periodMs: PERIOD_MS,
    async pass() {
      const known = term() ?? recall()
      if (!known) return

      const { admission, isRecalled, pipeline } = known
      const authorities = await keyring.refresh(pipeline)
      if (isRecalled) return

      nodeSessions.notify(pipeline.state, authorities)

      if (canReissue(pipeline.state)) {
        await pipeline.submit(admission.plain('ReissueCertificates', 'controller/authority', {}))
      }
    },
    onError: (err) => log.warn({ err }, 'cannot follow the CA rotation; retrying'),
  })
}
