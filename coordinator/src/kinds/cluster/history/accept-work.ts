/**
 * Ends the unfinished work of an old state. It may have ended or been cancelled long ago, so that
 * what it would overwrite or delete is in use. Work on a volume or VM ends with that record's step.
 */
import { type OperationKind, type StateDifference, wasPoolProvisioned } from '@keelson/shared/model'
import { cancelOperation, endOperation, operationTypes } from '../../../operations/index.ts'
import { type DiskTask, type Draft, diskTaskId } from '../../../state/index.ts'
import { INTERRUPTED, markInterrupted } from '../../backups/backup-job/interrupted.ts'
import { withRetentionHeld } from './restored.ts'
import type { Survey } from './survey.ts'

/** These can be cancelled at every stage, and that deletes no data. */
const CANCELLED: ReadonlySet<OperationKind> = new Set<OperationKind>([
  'NodeDrain',
  'PoolDrain',
  'Rebalance',
  'TenantDelete',
  'VolumeExport',
])

export function acceptOperation(draft: Draft, _: Survey, name: string): readonly StateDifference[] {
  const operation = draft.get('operation', name)
  if (operation?.phase !== 'Running') return []

  const { kind, subject } = operation
  const ended = [{ subject, found: `its ${kind} was running`, outcome: 'that operation ends' }]
  if (CANCELLED.has(kind)) {
    cancelOperation(draft, operation)
    return ended
  }

  if (kind !== 'DiskWipe') return []

  const task: DiskTask | undefined = operationTypes().DiskWipe.find(draft, operation)
  if (task) {
    draft.remove('diskTask', diskTaskId(task))
    draft.touchNode(task.node)
  }

  endOperation(draft, operation, 'Failed', INTERRUPTED)
  return ended
}

/** `key` is that of a schedule, or of a backup, restore or job. */
export function interruptBackupWork(draft: Draft, _: Survey, key: string): readonly never[] {
  const kind = key.slice(0, key.indexOf('/')) as 'schedule' | 'dataBackup'
  const id = key.slice(kind.length + 1)
  const record = draft.get(kind, id)
  if (!record) return []

  const marked = kind === 'schedule' ? withRetentionHeld(record) : markInterrupted(kind, record)
  if (marked !== record) draft.put(kind, id, marked as never)
  return []
}

/** Forgets an empty pool whose creation or deletion its node is not working on. */
export function acceptPool(draft: Draft, survey: Survey, id: string): readonly StateDifference[] {
  const { meta, spec, status } = draft.get('pool', id)!
  const { nodeIndex, snapshots, volumes } = draft.state
  const isDeleting = status.phase === 'Deleting'
  if (!survey.doubted.has(spec.node) || (!isDeleting && wasPoolProvisioned(status))) return []

  // Creating it again could wipe disks that have had another use since.
  const order = survey.reports.get(spec.node)?.orders.pools.find(({ uid }) => uid === meta.uid)
  if (order?.intent === (isDeleting ? 'Absent' : 'Present')) return []

  const contents = [
    ...[...nodeIndex.volumesOn(spec.node)].flatMap((name) => volumes.get(name)!.status.replicas),
    ...[...nodeIndex.snapshotsOn(spec.node)].flatMap(
      (name) => snapshots.get(name)!.status.replicas,
    ),
  ]
  if (contents.some(({ node, pool }) => node === spec.node && pool === meta.name)) return []

  draft.remove('pool', id)
  draft.touchNode(spec.node)

  const found = `it was being ${isDeleting ? 'deleted' : 'created'}`
  return [
    { subject: `pool/${id}`, found, outcome: 'its record goes, and its disks stay as they are' },
  ]
}
