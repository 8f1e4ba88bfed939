/**
 * Backup jobs on a simulated node. They end at once and move no data. All simulated nodes of a
 * process share their targets, which hold manifests in memory.
 */
import { createHash } from 'node:crypto'
import { type BackupLayer, type BackupManifest, MAX_LAYERS } from '@keelson/shared/backup-format'
import {
  type BackupFailure,
  type BackupTask,
  BROWSE_CAPABILITY,
  type ItemSpec,
  presentSpecs,
} from '@keelson/shared/node-items'
import type { BatchDriver } from '../../reconcile/index.ts'
import type { JobResult } from './context.ts'
import type { JobReport } from './results.ts'

interface SimulatedTarget {
  password?: string
  readonly backups: Map<string, { repository: string; manifest: BackupManifest }>
}

const targets = new Map<string, SimulatedTarget>()

/**
 * The backup driver of a simulated node, whose jobs end at once and move no data. A target location
 * that ends in /unreachable, /full or /damaged simulates that failure.
 */
export function simulateBackups(): BatchDriver<'backupJob'> {
  let reports = new Map<string, JobReport>()
  return {
    mode: 'Batch',
    name: 'backups',
    kinds: ['backupJob'],
    capabilities: () => ['backupJob', BROWSE_CAPABILITY],
    accept(items) {
      const specs = [...presentSpecs('backupJob', items)]
      reports = new Map(specs.map(([uid, spec]) => [uid, reports.get(uid) ?? simulate(spec)]))
    },
    report: ({ intent, uid }) =>
      intent === 'Absent' ? { phase: 'Absent', message: '', status: {} } : reports.get(uid),
  }
}

/** Applies a backup job to an in-memory target, and returns the job's final report. */
function simulate({ target: { location }, task }: ItemSpec<'backupJob'>): JobReport {
  if (location.endsWith('/unreachable')) {
    return failed('Unreachable', 'the backup target is unreachable')
  }

  const target: SimulatedTarget = targets.get(location) ?? { backups: new Map() }
  targets.set(location, target)
  const stored = [...target.backups.values()]

  switch (task.type) {
    case 'Check':
      // The first check initializes the target with its key.
      target.password ??= task.repository.password

      if (target.password !== task.repository.password) {
        return failed('WrongKey', 'the recovery key does not open the backup target')
      }

      return ready({ repositories: new Set(stored.map(({ repository }) => repository)).size })
    case 'Scan':
      return ready({
        found: stored.filter(({ manifest }) => !task.known?.includes(manifest.uid)),
        hasReadPeriod: true,
      })
    case 'Upload':
      if (location.endsWith('/full')) return failed('Full', 'the backup target is full')
      return ready({ layers: layersOf(task), canBeBase: true, isReadBack: true })
    case 'Commit':
      target.backups.set(task.manifest.uid, {
        repository: task.repository.name,
        manifest: task.manifest,
      })

      return ready({})
    case 'Delete':
      // Only a commit stores anything here, so there are no partial backups to delete.
      if (task.partialOnly) return ready({})

      for (const backup of task.backups) target.backups.delete(backup)
      return ready({})
    case 'Browse':
    case 'Relay':
      return failed('Other', 'a simulated node stores no files')
    case 'Restore':
    case 'Verify':
      return location.endsWith('/damaged')
        ? failed('Damaged', 'data in the backup target is missing or corrupt')
        : ready({})
  }
}

/**
 * Makes up the layer chain of a simulated upload: the base's layers plus a new one. A full layer
 * has a quarter of the volume's size, and an incremental layer 1/64.
 */
function layersOf({ base, sizeBytes, snapshotUid }: BackupTask<'Upload'>): BackupLayer[] {
  const below = base && base.layers.length < MAX_LAYERS ? base.layers : []
  const id = createHash('sha256').update(snapshotUid).digest('hex')
  const lengthBytes = Math.ceil(sizeBytes / (below.length === 0 ? 4 : 64))
  return [...below, { id, sha256: id, lengthBytes }]
}

function ready(status: JobResult): JobReport {
  return { phase: 'Ready', message: '', status }
}

function failed(failure: BackupFailure, message: string): JobReport {
  return { phase: 'Failed', message, status: { failure } }
}
