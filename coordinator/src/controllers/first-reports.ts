/**
 * A new leader inherits reports of any age. An offline writer may have rejoined its peers while no
 * coordinator listened, so its replica is left alone until they have reported or gone offline.
 */
import { isOnline } from '../kinds/index.ts'
import type { LivenessDeps } from './liveness.ts'

/** What the check needs. */
export type FirstReportDeps = Pick<LivenessDeps, 'pipeline' | 'presence'>

/** Whether the subject is a volume with an offline writer, and a peer has yet to report. */
export function awaitsFirstReports(
  { pipeline: { state }, presence }: FirstReportDeps,
  subject: string,
): boolean {
  if (!subject.startsWith('volume/')) return false

  const { replicas = [], writers = [] } =
    state.volumes.get(subject.slice('volume/'.length))?.status ?? {}

  return (
    writers.some(({ node }) => !isOnline(state, node)) &&
    replicas.some(({ node }) => isOnline(state, node) && !presence(node)?.appliedGeneration)
  )
}
