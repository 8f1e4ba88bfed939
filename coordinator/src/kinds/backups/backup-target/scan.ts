/**
 * Scans a backup target: opens it with its key, and then, page by page, imports unknown backups and
 * compares the known ones with what it holds.
 */

import { dataKeyOf, MARKER_REPOSITORY, repositoryAccess } from '@keelson/shared/backup-format'
import { errorChain } from '@keelson/shared/errors'
import { type BackupTarget, backupOrder } from '@keelson/shared/model'
import type { Draft, StateView } from '../../../state/index.ts'
import { applyHealth } from '../backup/damage.ts'
import { backupsIn } from '../backup/lookup.ts'
import { importBackup } from '../backup/manifest.ts'
import { checkImportedOwners } from '../backup/owner.ts'
import { chooseNode, endJobs, failureOf, jobsOf, NO_NODE, startJob } from '../backup-job/jobs.ts'
import type { BackupJob, BackupRecord, ScanOptions, TargetRecord } from '../backup-job/records.ts'
import {
  failTarget,
  isScanDue,
  putTargetStatus,
  SCAN_INTERVAL_MS,
} from '../backup-job/target-state.ts'
import { deletedSources, importDeletedSources } from './deleted-sources.ts'

/** Backups that one transaction imports. */
const BATCH = 50
/** Bounds the size of a job. The node reads the manifests of further known backups needlessly. */
const MAX_KNOWN = 5_000
const MAX_EVENTS = 10

/** Starts a scan from the beginning, with the options of the one that it replaces. */
export function beginScan(draft: Draft, target: TargetRecord, options: ScanOptions = {}): void {
  const { scan: running, suspects = [], ...rest } = target
  const earlier = running?.readData || []
  const scan: ScanOptions = {
    readData: options.readData || earlier === true || [...new Set([...earlier, ...suspects])],
    takeOver: options.takeOver || running?.takeOver || false,
  }

  const { name, uid } = target.meta
  endJobs(draft, uid)
  draft.put('dataBackupTarget', name, {
    ...rest,
    scan,
    nextScanAt: draft.stamp.now + SCAN_INTERVAL_MS,
  })

  // A known target keeps its phase, so that its finding does not come and go with each attempt.
  const phase = target.status.scannedAt === undefined ? 'Pending' : target.status.phase
  const message = phase === 'Failed' ? target.status.message : ''
  putTargetStatus(draft, name, { phase, message, scanning: true })
}

/** Starts a regular scan, or takes the next step of the running one, if that is due. */
export function advanceScan(draft: Draft, target: TargetRecord): void {
  if (!target.status.scanning) {
    if (isScanDue(target, draft.stamp.now) && chooseNode(draft.state)) beginScan(draft, target)
    return
  }

  const [job] = jobsOf(draft.state, target.meta.uid)
  if (!job) return startCheck(draft, target)

  const failure = failureOf(draft, [job])
  if (failure) return failScan(draft, target, failure)
  if (job.phase !== 'Ready') return
  if (job.spec.task.type === 'Check') finishCheck(draft, target, job)
  else finishPage(draft, target, job)
}

function finishCheck(draft: Draft, target: TargetRecord, job: BackupJob): void {
  const { name, uid } = target.meta
  const { otherWriter, repositories, writeError } = job.status
  const scannedAt = target.status.scannedAt ?? draft.stamp.now
  putTargetStatus(draft, name, { phase: 'Ready', message: '', otherWriter, writeError, scannedAt })

  // A deletion rewrites packs, which a scan would take for lost ones.
  const isPruning = [...draft.state.table('dataBackupJob').values()].some(
    (one) => one.target === name && one.spec.task.type === 'Delete' && one.phase === 'Pending',
  )
  if (isPruning) return

  endJobs(draft, uid)
  if (repositories || backupsIn(draft.state, name).length > 0) startPage(draft, target, job)
  else finishScan(draft, name)
}

function finishPage(draft: Draft, target: TargetRecord, job: BackupJob): void {
  const { name, uid } = target.meta
  const problems = importPage(draft, target, job)
  if (!problems || importDeletedSources(draft, job)) return
  if (!applyHealth(draft, job, backupsOnPage(draft.state, job))) return

  for (const problem of problems.slice(0, MAX_EVENTS)) {
    draft.event('Warning', 'BackupUnreadable', `backup-target/${name}`, problem)
  }

  if (problems[0]) {
    putTargetStatus(draft, name, { message: `not all backups are readable: ${problems[0]}` })
  }

  endJobs(draft, uid)
  if (job.status.next) startPage(draft, target, job)
  else finishScan(draft, name)
}

/** Pages are in order of repository, so one that is in a page's range but not on it is gone. */
function backupsOnPage(
  state: StateView,
  { spec: { task }, status, target }: BackupJob,
): BackupRecord[] {
  const [after = ''] = (task.type === 'Scan' && task.after?.split('/')) || []
  const [last] = status.next?.split('/') ?? []
  const listed = new Set(status.health?.map(({ repository }) => repository))
  return backupsIn(state, target).filter(
    ({ repository }) =>
      listed.has(repository) || (repository > after && (!last || repository < last)),
  )
}

/** The node of the newest backup is known to reach the target. */
function preferredNode(state: StateView, target: string): string | undefined {
  const completed = backupsIn(state, target).filter(({ status }) => status.phase === 'Ready')
  return completed.sort((a, b) => backupOrder(b) - backupOrder(a))[0]?.status.disks[0]?.node
}

function startCheck(draft: Draft, target: TargetRecord): void {
  const { meta, scan, spec, status } = target
  const node = chooseNode(draft.state, preferredNode(draft.state, meta.name))
  if (!node) return failScan(draft, target, NO_NODE)

  const { recoveryKey } = draft.get('dataBackupSecret', meta.name)!
  const repository = repositoryAccess(recoveryKey, MARKER_REPOSITORY)

  // If a known target looks empty, its share is not mounted.
  const create = !spec.readOnly && status.scannedAt === undefined
  const job = { id: `${meta.uid}/scan`, node, target: meta.name }
  startJob(draft, job, {
    type: 'Check',
    repository,
    create,
    takeOver: scan?.takeOver,
    deletedSources: deletedSources(draft.state, meta.name),
  })
}

function startPage(draft: Draft, { meta, scan }: TargetRecord, previous: BackupJob): void {
  const { recoveryKey } = draft.get('dataBackupSecret', meta.name)!
  const known = backupsIn(draft.state, meta.name)
    .filter(({ hasData }) => hasData)
    .map((backup) => backup.meta.uid)

  const after = previous.status.next
  startJob(draft, previous, {
    type: 'Scan',
    dataKey: dataKeyOf(recoveryKey),
    after,
    known: known.slice(0, MAX_KNOWN),
    readData: scan?.readData,
  })
}

/** Returns the page's problems, or undefined as long as it imports backups. */
function importPage(draft: Draft, { meta }: BackupTarget, job: BackupJob): string[] | undefined {
  const owners = new Map(
    [...draft.state.table('dataBackup').values()]
      .filter(({ hasData, status }) => hasData || status.phase !== 'Failed')
      .map((one) => [one.meta.uid, one.spec.target]),
  )

  const problems = [...(job.status.problems ?? [])]
  let imported = 0
  for (const { manifest, repository } of job.status.found ?? []) {
    const owner = owners.get(manifest.uid)
    if (owner && owner !== meta.name) {
      problems.push(`backup "${manifest.name}" is already listed in target "${owner}"`)
    }

    if (owner) continue
    if (imported === BATCH) return undefined

    try {
      importBackup(draft, meta.name, repository, manifest)
      owners.set(manifest.uid, meta.name)
      imported++
    } catch (error) {
      problems.push(`backup ${manifest.uid} in ${repository}: ${errorChain(error)}`)
    }
  }

  return imported > 0 || checkImportedOwners(draft, BATCH / 2) ? undefined : problems
}

function finishScan(draft: Draft, name: string): void {
  const { scan: _, ...target } = draft.get('dataBackupTarget', name)!
  draft.put('dataBackupTarget', name, target)
  putTargetStatus(draft, name, { scanning: false, scannedAt: draft.stamp.now })
}

/** The next attempt reads the same data, but must not take the target over by surprise. */
function failScan(draft: Draft, target: TargetRecord, message: string): void {
  const { name, uid } = target.meta
  endJobs(draft, uid)
  draft.put('dataBackupTarget', name, { ...target, scan: { ...target.scan, takeOver: false } })
  putTargetStatus(draft, name, { scanning: false })
  failTarget(draft, name, message)
}
