/** A backup target in memory, for the jobs of test agents. It can outlive a cluster. */
import { type BackupManifest, READ_CYCLE_MS } from '@keelson/shared/backup-format'
import type { DesiredItem, DesiredState, ObservedItem } from '@keelson/shared/model'
import {
  type BackupFailure,
  type BackupTask,
  decodeItem,
  type ItemPart,
  type ItemSpec,
} from '@keelson/shared/node-items'

type Status = ItemPart<'backupJob', 'status'>

/** The target, and the jobs that ran against it. */
export interface BackupStore {
  /** Complete backups by UID. */
  readonly manifests: Map<string, { repository: string; manifest: BackupManifest }>
  /** Every job that has run, in order. */
  readonly log: { readonly node: string; readonly task: BackupTask }[]
  /** Jobs of these types fail, or stay pending. */
  readonly faults: Map<BackupTask['type'], BackupFailure | 'Hang'>
  /** The repositories whose source is recorded as deleted. */
  readonly deleted: Set<string>
  /** Nodes that have nothing at the location, or a copy of the target that no other node writes. */
  readonly mounts: Map<string, 'Missing' | 'Copy' | 'OwnDisk'>
  /** Backups whose corruption only a scan finds that reads the given moment of the cycle. */
  readonly rot: Map<string, number>
  /** Runs a node's new jobs; returns whether there were any. */
  run(node: string, desired: DesiredState): boolean
  report(desired: DesiredState): readonly ObservedItem[]
}

const jobsOf = ({ items = [] }: DesiredState): readonly DesiredItem[] =>
  items.filter(({ kind }) => kind === 'backupJob')

/** An empty target. A scan returns one backup per page. */
export function createBackupStore(): BackupStore {
  const manifests: BackupStore['manifests'] = new Map()
  const log: BackupStore['log'] = []
  const faults: BackupStore['faults'] = new Map()
  const results = new Map<string, Status>()
  const deleted = new Set<string>()
  const mounts: BackupStore['mounts'] = new Map()
  const rot: BackupStore['rot'] = new Map()
  let writer: string | undefined
  let password: string | undefined

  function health({ readData, readPeriod }: BackupTask<'Scan'>): Status['health'] {
    const { from = 0, to = 0 } = readPeriod ?? {}

    const isFound = (uid: string, repository: string): boolean => {
      if (!rot.has(uid)) return false
      if (Array.isArray(readData) ? readData.includes(repository) : readData) return true
      return Math.ceil((from - rot.get(uid)!) / READ_CYCLE_MS) * READ_CYCLE_MS + rot.get(uid)! < to
    }

    const groups = Map.groupBy(manifests.values(), ({ repository }) => repository)
    return Array.from(groups, ([repository, backups]) => {
      const uids = backups.map(({ manifest }) => manifest.uid)
      const corrupt = uids.filter((uid) => isFound(uid, repository))
      return {
        repository,
        intact: uids.filter((uid) => !corrupt.includes(uid)),
        damaged: corrupt.map((backup) => ({ backup, defect: 'Corrupt' })),
        isSourceDeleted: deleted.has(repository),
      }
    })
  }

  function perform(
    { target, task }: ItemSpec<'backupJob'>,
    desired: DesiredState,
    node: string,
  ): Status {
    const mount = mounts.get(node)
    if (mount === 'Missing') return { failure: 'Unreachable' }
    if (task.type === 'Check' && (task.takeOver || !writer)) writer = target.writer

    const otherWriter = target.writer && target.writer !== writer ? writer : undefined

    switch (task.type) {
      case 'Check':
        password ??= task.repository.password
        if (password !== task.repository.password) return { failure: 'WrongKey' }

        if (mount === 'Copy' && task.token && !task.newToken) {
          return { failure: 'Unreachable', isSeparate: true }
        }

        for (const [name, isDeleted] of Object.entries(task.deletedSources ?? {})) {
          deleted[isDeleted ? 'add' : 'delete'](name)
        }

        return {
          repositories: manifests.size,
          otherWriter,
          writeError: otherWriter && 'Denied',
          token: otherWriter ? undefined : task.newToken,
          isLocal: mount === 'OwnDisk',
        }
      case 'Scan': {
        const unknown = [...manifests.keys()].filter((uid) => !task.known?.includes(uid))
        const next = unknown.sort().find((uid) => uid > (task.after ?? ''))
        const page = next ? { found: [manifests.get(next)!], next } : { health: health(task) }
        return { ...page, hasReadPeriod: true }
      }
      case 'Upload':
        if (otherWriter) return { failure: 'Denied', otherWriter }
        return upload(task, desired, String(log.length).padStart(64, '0'))
      case 'Relay':
        return { failure: 'Other' }
      case 'Commit':
        manifests.set(task.manifest.uid, {
          repository: task.repository.name,
          manifest: task.manifest,
        })

        return {}
      case 'Delete':
        if (!task.partialOnly) {
          for (const uid of task.backups) manifests.delete(uid)
        }

        return {}
      default:
        return manifests.has(task.backup) ? {} : { failure: 'Damaged' }
    }
  }

  return {
    manifests,
    log,
    deleted,
    mounts,
    rot,
    faults,
    run(node, desired) {
      const before = log.length
      for (const { intent, spec, uid } of jobsOf(desired)) {
        if (intent === 'Absent' || results.has(uid)) continue

        const job = decodeItem('backupJob', 'spec', JSON.parse(JSON.stringify(spec)))
        const { task } = job
        const failure = faults.get(task.type)
        if (failure === 'Hang') continue

        log.push({ node, task })
        results.set(uid, failure ? { failure } : perform(job, desired, node))
      }

      return log.length > before
    },
    report: (desired) =>
      jobsOf(desired).map(({ intent, kind, uid }) => {
        const status = results.get(uid)
        const ended = status?.failure ? 'Failed' : 'Ready'
        const phase = intent === 'Absent' ? intent : status ? ended : 'Pending'
        return { kind, uid, phase, message: status?.failure ?? '', status: status ?? {} }
      }),
  }
}

/** Stricter than an agent, which falls back to a full layer if the base is missing. */
function upload(task: BackupTask<'Upload'>, { snapshots }: DesiredState, id: string): Status {
  const present = snapshots.filter(({ intent }) => intent === 'Present').map(({ uid }) => uid)
  if (![task, task.base ?? task].every(({ snapshotUid }) => present.includes(snapshotUid))) {
    return { failure: 'Other' }
  }

  const layer = { id, lengthBytes: 1024, sha256: id }
  return { layers: [...(task.base?.layers ?? []), layer], canBeBase: true, isReadBack: true }
}
