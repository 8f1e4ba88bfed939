/** Lets a coordinator notice a later rollback of the store, and its administrator in after one. */
import { type ReconcileLoop, startReconcileLoop } from '@keelson/shared/runtime'
import type { Term } from '../api/index.ts'
import type { CoordinatorDeps } from './dependencies.ts'
import type { LastKnownTerm } from './last-known-state.ts'
import type { LastRevision } from './last-revision.ts'

const PERIOD_MS = 500

interface Sources {
  readonly lastRevision: LastRevision
  readonly recall: LastKnownTerm
  /** Undefined on a standby. */
  readonly term: () => Term | undefined
  /** Gives the CLI context a valid admin token. */
  renewAdminContext(term: Term): Promise<void>
}

/** Starts the loop, on the leader and on standbys. */
export function startRollbackLoop(
  { clock, log, rng }: CoordinatorDeps,
  { lastRevision, recall, renewAdminContext, term }: Sources,
): ReconcileLoop {
  let renewedFor: number | undefined

  return startReconcileLoop({
    name: 'rollback',
    clock,
    rng,
    periodMs: PERIOD_MS,
    async pass() {
      const known = term() ?? recall()
      if (!known) return

      const rolledBackAt = known.pipeline.state.cluster.get('info')?.rolledBackAt
      if (!known.isRecalled && rolledBackAt !== renewedFor) {
        await renewAdminContext(known)
        renewedFor = rolledBackAt
      }

      await lastRevision.note(known)
    },
    onError: (err) => log.debug({ err }, "cannot follow the store's revision; retrying"),
  })
}
