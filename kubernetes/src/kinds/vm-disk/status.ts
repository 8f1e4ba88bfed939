/** Computes the status of a VMDisk. */
import { ReplicaRole, type Volume, VolumePhase } from '@keelson/shared/api'
import type { ConditionInput } from '../apps-group/index.ts'
import type { DataVolume } from '../kubevirt/index.ts'
import { failingConditionsText, formatQuantity } from '../published/index.ts'

/** Why a disk is not ready. */
export type NotReadyReason = Pick<ConditionInput, 'message' | 'reason'>

const CREATING: NotReadyReason = { reason: 'Making', message: 'its replicas are being created' }
const UNHEALTHY: Readonly<Partial<Record<VolumePhase, NotReadyReason>>> = {
  [VolumePhase.VOLUME_PHASE_DEGRADED]: {
    reason: 'Degraded',
    message: 'some of its replicas are offline or not up to date',
  },
  [VolumePhase.VOLUME_PHASE_FAILED]: {
    reason: 'Failed',
    message: 'none of its replicas is usable',
  },
}

/** Whether a disk can be used, from its volume and what else is waited for. */
export function diskReadyCondition(
  { status }: Volume,
  waiting: NotReadyReason | undefined,
): ConditionInput {
  if (waiting) return { type: 'Ready', status: 'False', ...waiting }

  if (status!.phase === VolumePhase.VOLUME_PHASE_READY) {
    return { type: 'Ready', status: 'True', reason: 'Ready', message: '' }
  }

  const state = UNHEALTHY[status!.phase] ?? CREATING
  const message = failingConditionsText(status!.conditions) || state.message
  return { type: 'Ready', status: 'False', reason: state.reason, message }
}

/** What else is shown. */
export function diskStatusFields({ meta, spec, status }: Volume) {
  const copies = status!.replicas.filter(({ role }) => role === ReplicaRole.REPLICA_ROLE_DISKFUL)
  return {
    volume: meta!.name,
    hosts: copies.map(({ node }) => node).join(','),
    size: formatQuantity(spec!.sizeBytes),
  }
}

/** How far CDI is with filling a claim; undefined if it is done, or has nothing to do with it. */
export function cdiImportProgress(filling: DataVolume | undefined): string | undefined {
  const { conditions = [], phase = 'Pending', progress = 'N/A' } = filling?.status ?? {}
  if (!filling || phase === 'Succeeded') return undefined

  const { name, namespace } = filling.metadata
  const problem = conditions.find(({ message, type }) => type === 'Running' && message)
  const parts = [phase, ...(progress === 'N/A' ? [] : [progress]), problem?.message ?? []].flat()
  return `DataVolume ${namespace}/${name} is being filled: ${parts.join(', ')}`
}
