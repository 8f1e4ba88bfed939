/**
 * Finds the temporary volumes of restore tests that are no longer needed, or are on a cordoned node
 * or pool.
 */
import type { Volume } from '@keelson/shared/model'
import { createSelection, poolId, type StateView } from '../../../state/index.ts'
import { isScratchVolume } from '../../common/scratch-volume.ts'

const scratchVolumes = createSelection<Volume>(
  ({ meta }) => isScratchVolume(meta) && meta.deletionRequestedAt === undefined,
)

/** Scratch volumes that no test waits for. */
export function unusedScratchVolumes(state: StateView): readonly Volume[] {
  const volumes = scratchVolumes(state.volumes)
  if (volumes.length === 0) return []

  const awaited = [...state.table('schedule').values()]
    .flatMap(({ progress }) => progress?.tasks ?? [])
    .filter(({ stage }) => stage === 'Wait')

  return volumes.filter(({ meta }) => !awaited.some(({ created }) => created === meta.name))
}

/** Whether the volume's node or pool is cordoned, as during a drain. */
export function isCordoned(state: StateView, volume: string): boolean {
  return (state.volumes.get(volume)?.status.replicas ?? []).some(
    ({ node, pool }) =>
      !state.nodes.get(node)?.spec.schedulable ||
      state.pools.get(poolId(node, pool))?.spec.cordoned,
  )
}
