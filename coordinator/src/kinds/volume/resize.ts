/** A volume grows on all its hosts; that can be taken back until the first has grown. */
import { formatSize, isDiskful, type Volume } from '@keelson/shared/model'
import {
  endOperation,
  type OperationType,
  type StepResult,
  startOperation,
} from '../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { findVolume, stillDeleting } from '../common/lookup.ts'
import { invalid, refuse } from '../common/refuse.ts'
import { refuseDuringMove, refuseDuringSnapshot } from '../replica/busy.ts'
import { requireGrowth } from '../replica/numbers.ts'
import { refuseWhileOutOfSync } from '../replica/out-of-sync.ts'
import { ON_VOLUME, putVolume, touchHosts } from '../replica/volume.ts'

/** Grows a volume; shrinking would cut off data and is refused. */
export function decideResizeVolume(state: StateView, command: CommandOf<'ResizeVolume'>): Decision {
  const { name, sizeBytes, stamp } = command
  const volume = findVolume(state, name)
  if (volume.meta.deletionRequestedAt !== undefined) stillDeleting('volume', name)
  const draft = createDraft(state, stamp)
  if (sizeBytes === volume.spec.sizeBytes) return draft.decision({ name })
  if (sizeBytes < volume.spec.sizeBytes)
    invalid(
      `volume "${name}" has ${formatSize(volume.spec.sizeBytes)}, it cannot shrink to ${formatSize(sizeBytes)}`,
    )
  refuseDuringSnapshot(state, name)
  refuseDuringMove(volume, 'cannot grow')
  refuseWhileOutOfSync(state, volume)
  const growthBytes = sizeBytes - volume.spec.sizeBytes
  for (const replica of volume.status.replicas)
    if (isDiskful(replica)) requireGrowth(state, replica, growthBytes)
  const meta = { ...volume.meta, generation: volume.meta.generation + 1 }
  putVolume(draft, { ...volume, meta, spec: { ...volume.spec, sizeBytes } })
  touchHosts(draft, volume)
  const earlier = state.runningOperation('VolumeResize', `volume/${name}`)
  if (earlier)
    endOperation(draft, earlier, 'Cancelled', `superseded by a resize to ${formatSize(sizeBytes)}`)
  const message = `growing from ${formatSize(volume.spec.sizeBytes)} to ${formatSize(sizeBytes)}`
  const operation = startOperation(draft, 'VolumeResize', `volume/${name}`, message)
  return draft.decision({ name, operation })
}

/** Another size that is asked for meanwhile cancels it, too. */
export const volumeResize: OperationType<Volume, 'Growing'> = {
  ...ON_VOLUME,
  kind: 'VolumeResize',
  stageOf: () => 'Growing',
  stages: { Growing: { Succeeded: hasGrown, Cancelled: shrinkBack } },
}

function hasGrown(_: Draft, volume: Volume): StepResult<Volume> {
  const { actualSizeBytes } = volume.status
  if (actualSizeBytes < volume.spec.sizeBytes) return undefined
  return [volume, `grown to ${formatSize(actualSizeBytes)}`]
}

/** A size can be taken back only while no replica has grown past the old one. */
function shrinkBack(draft: Draft, volume: Volume): StepResult<Volume> {
  const { actualSizeBytes: sizeBytes, replicas } = volume.status
  const reached = Math.max(...replicas.map((replica) => replica.sizeBytes))
  if (sizeBytes === 0)
    refuse(volume, 'is not created on every node yet, so there is no earlier size to return to')
  if (reached > sizeBytes)
    refuse(volume, `has a replica of ${formatSize(reached)} already, growing cannot be undone`)
  touchHosts(draft, volume)
  return [{ ...volume, spec: { ...volume.spec, sizeBytes } }]
}
