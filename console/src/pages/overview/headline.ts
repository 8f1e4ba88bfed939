/** Chooses what the overview's headline says, from the coordinator's findings. */
import { type Finding, groupByCause } from '@keelson/shared/model'

const MAX_SENTENCES = 3
/** Also as warnings, these contradict "All volumes are available" or qualify it. */
const NOTABLE: ReadonlySet<string> = new Set([
  'ClusterShutDown',
  'HostOffline',
  'VolumeFailed',
  'VolumeDegraded',
  'VolumeNotReady',
])

/** The findings for the headline, each cause before its consequences. */
export function headlineFindings(findings: readonly Finding[]): readonly Finding[] {
  return groupByCause(findings)
    .flatMap(({ cause, consequences }) => [cause, ...consequences])
    .filter(({ reason, urgency }) => urgency === 'Now' || NOTABLE.has(reason))
    .slice(0, MAX_SENTENCES)
}

/** The headline of a cluster without such findings. */
export function calmHeadline(counts: Readonly<Record<string, number>>): string {
  if (!counts.nodes) return 'This cluster has no nodes yet.'
  if (!counts.volumes) return 'There are no volumes yet.'

  const isEveryVolumeReady = !counts['volumes.pending'] && !counts['volumes.failed']
  return isEveryVolumeReady ? 'All volumes are available.' : 'There are no urgent problems.'
}
