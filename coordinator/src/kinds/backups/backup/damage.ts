/** Marks and unmarks damaged backups, by what nodes have found in their target. */
import { backupOrder } from '@keelson/shared/model'
import type { RepositoryHealth } from '@keelson/shared/node-items'
import type { Draft, StateView } from '../../../state/index.ts'
import type { BackupJob, BackupRecord } from '../backup-job/records.ts'
import { RETRY_MS, requestScan } from '../backup-job/target-state.ts'
import { endChain } from './base.ts'
import { backupsInRepository, putBackup, subjectOf } from './lookup.ts'

/** Backups that one transaction changes. Each also gets an event. */
const BATCH = 20

const MESSAGES = {
  Missing: 'some of its data is missing from the target',
  Corrupt: 'some of its data in the target is corrupt',
  Invalid: 'one of its layers does not match the manifest',
} as const

interface Verdict {
  /** Undefined for an intact backup. */
  readonly defect: BackupRecord['defect']
  readonly message: string
}

function defectOf({ defect = 'Corrupt', status }: BackupRecord): BackupRecord['defect'] {
  return status.damaged ? defect : undefined
}

function verdictOn({ meta }: BackupRecord, health: RepositoryHealth | undefined): Verdict {
  if (health?.intact.includes(meta.uid)) return { defect: undefined, message: '' }

  const defect = health?.damaged.find(({ backup }) => backup === meta.uid)?.defect
  if (defect) return { defect, message: MESSAGES[defect] }

  const message = health?.error
    ? `its repository cannot be opened: ${health.error}`
    : 'it is missing from the target'

  return { defect: 'Missing', message }
}

function readsAll({ spec: { task } }: BackupJob, repository: string): boolean {
  const readData = ('readData' in task && task.readData) || false
  return typeof readData === 'boolean' ? readData : readData.includes(repository)
}

function isExamined({ status: { health = [] } }: BackupJob, uid: string): boolean {
  return health.some(
    ({ damaged, intact }) => intact.includes(uid) || damaged.some(({ backup }) => backup === uid),
  )
}

/** The verdict of a job on a backup, if it changes anything. */
function newVerdict(backup: BackupRecord, job: BackupJob): Verdict | undefined {
  const health = job.status.health?.find(({ repository }) => repository === backup.repository)
  const verdict = verdictOn(backup, health)
  const known = defectOf(backup)
  if (verdict.defect === known || known === 'Invalid') return undefined

  // A sample can miss corruption.
  if (known === 'Corrupt' && !readsAll(job, backup.repository)) return undefined

  // The backup may have been completed, or found damaged, after the node looked.
  const isNewer = backup.meta.resourceVersion > (job.startRevision ?? 0)
  const isNamed = health?.damaged.some((one) => one.backup === backup.meta.uid)
  return isNewer && !isNamed ? undefined : verdict
}

function putVerdict(draft: Draft, name: string, { defect, message }: Verdict): void {
  const backup = draft.get('dataBackup', name)!
  if (defect) {
    putBackup(draft, { ...backup, defect, endsChain: true }, { damaged: true, message })
    draft.event('Warning', 'BackupDamaged', subjectOf(backup), message)
  } else {
    putBackup(draft, backup, { damaged: false, message })
    draft.event('Normal', 'BackupIntact', subjectOf(backup), 'its data is in the target again')
  }
}

/**
 * Applies a job's report to the backups of the repositories that it examined, newest first.
 * Returns whether that is complete, or needs another transaction.
 */
export function applyHealth(
  draft: Draft,
  job: BackupJob,
  examined: readonly BackupRecord[],
): boolean {
  if (!job.status.health) return true

  const changes = examined
    .filter(({ status }) => status.phase === 'Ready')
    .sort((a, b) => backupOrder(b) - backupOrder(a))
    .flatMap((backup) => {
      const verdict = newVerdict(backup, job)
      return verdict ? { backup, verdict } : []
    })

  for (const { backup, verdict } of changes.slice(0, BATCH)) {
    putVerdict(draft, backup.meta.name, verdict)
  }

  // The cause may have passed, and the next regular scan is hours away.
  if (changes.length > 0 && job.status.health.some(({ error }) => error)) {
    requestScan(draft, job.target, RETRY_MS)
  }

  // A backup that was completed after the node looked may build on the corrupt data.
  for (const { backup } of changes.filter(({ verdict }) => verdict.defect === 'Corrupt')) {
    const hasNewer = backupsInRepository(draft.state, backup).some(
      ({ meta, status }) => status.phase === 'Ready' && !isExamined(job, meta.uid),
    )
    if (hasNewer) requestScan(draft, job.target, 0, backup.repository)
  }

  return changes.length <= BATCH
}

/** Records the damage that a verification or restore found. An unreachable target is no damage. */
export function recordDamage(draft: Draft, backup: BackupRecord, jobs: readonly BackupJob[]): void {
  const job = jobs.find(({ status }) => status.failure === 'Damaged')
  if (!job) return

  const [health] = job.status.health ?? []
  const found = health ? (verdictOn(backup, health).defect ?? 'Invalid') : 'Corrupt'
  const defect = found === 'Missing' ? (defectOf(backup) ?? found) : found
  const others = backupsInRepository(draft.state, backup).filter(
    ({ meta }) => meta.uid !== backup.meta.uid,
  )

  applyHealth(draft, job, others)
  putVerdict(draft, backup.meta.name, { defect, message: job.message })
  endChain(draft, backup)

  // Backups of other chains can share corrupt chunks, and other repositories may lack data too.
  if (health) {
    requestScan(draft, backup.spec.target, 0, found === 'Corrupt' ? backup.repository : '')
  }
}

/** Whether a new backup in the repository of `backup` could reuse corrupt data. */
export function hasCorruption(state: StateView, backup: BackupRecord): boolean {
  return backupsInRepository(state, backup).some((one) => defectOf(one) === 'Corrupt')
}

/** Records what the uploads of a new backup have found and repaired in its repository. */
export function recordUploadChecks(
  draft: Draft,
  backup: BackupRecord,
  uploads: readonly BackupJob[],
): void {
  const reports = uploads.filter(({ status }) => status.health)
  const [job] = reports.sort((a, b) => b.updatedAt - a.updatedAt)
  if (!job) return

  const earlier = backupsInRepository(draft.state, backup)
  const hasNews = earlier.some((one) => one.status.phase === 'Ready' && newVerdict(one, job))
  applyHealth(draft, job, earlier)

  // The loss may extend to other repositories, or another target may be mounted here.
  if (hasNews) requestScan(draft, backup.spec.target)
}
