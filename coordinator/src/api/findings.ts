/** Collects the cluster's findings from a term's state, store and controllers. */
import type { Finding } from '@keelson/shared/model'
import type { StoreStatus } from '../store/index.ts'
import { findingsOf } from '../telemetry/findings/index.ts'
import { locateControlPlane } from './control-plane.ts'
import type { Term } from './term.ts'

/** The list that the cluster status, the metrics and notifications share. */
export function collectFindings(
  term: Term,
  store: StoreStatus,
  times: { readonly now: number; readonly caExpiresAt: number },
): readonly Finding[] {
  const { archive, controllers, dispatcher, isScraped, layers, pipeline, whole } = term

  // Findings are for administrators, and a tenant's view lacks the nodes that they depend on.
  if (whole) return []

  const { members, missing } = locateControlPlane(pipeline.state, store)
  const { freeBytes, location: path } = store
  return findingsOf(pipeline.state, {
    ...times,
    members,
    archive: archive?.status(),
    troubledApps: term.troubledApps,
    layerFailures: term.layerFailures,
    isScraped: isScraped?.(),
    layerAbsentSince: layers.absentSince?.(),
    missingCoordinators: missing,
    storeDisk: freeBytes === undefined ? undefined : { path, freeBytes },
    clockAheadMs: (node) => dispatcher.presence(node)?.clockAheadMs,
    failedJobs: (node) => dispatcher.presence(node)?.failedJobs,
    separateClusters: store.separateClusters,
    syncFaults: dispatcher.faults(),
    controllers: controllers.status(),
    divergenceTimes: controllers.divergenceTimes?.(),
  })
}
