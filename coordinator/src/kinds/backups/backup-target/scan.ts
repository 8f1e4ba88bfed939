/**
 * Scans a backup target: opens it with its key, has the other nodes check it, and then, page by
 * page, imports unknown backups and compares the known ones with what it holds.
 */

import { dataKeyOf, type ReadPeriod } from '@keelson/shared/backup-format'
import { errorChain } from '@keelson/shared/errors'
import { type BackupTarget, backupOrder } from '@keelson/shared/model'
import type { Draft, StateView } from '../../../state/index.ts'
import { applyHealth } from '../backup/damage.ts'
import { backupsIn } from '../backup/lookup.ts'
import { importBackup } from '../backup/manifest.ts'
import { checkImportedOwners } from '../backup/owner.ts'
import { duePeriod, wholeCycle, withPeriodRead } from '../backup-job/full-read.ts'
import { chooseNode, endJobs, failureOf, NO_NODE, startJob } from '../backup-job/jobs.ts'
import { summarizeAccess } from '../backup-job/node-faults.ts'
import type {
  BackupJob,
  BackupRecord,
  Scan,
  ScanOptions,
  TargetRecord,
} from '../backup-job/records.ts'
import {
  failTarget,
  isScanDue,
  putAccess,
  putTargetStatus,
  RETRY_MS,
  recheckNodes,
  requestScan,
  SCAN_INTERVAL_MS,
} from '../backup-job/target-state.ts'
import { deletedSources, importDeletedSources } from './deleted-sources.ts'
import { advanceNodeChecks, checkTask, foundBy } from './node-checks.ts'

/** Backups that one transaction imports. */
const BATCH = 50
/** Bounds the size of a job. The node reads the manifests of further known backups needlessly. */
const MAX_KNOWN = 5_000
const MAX_EVENTS = 10
/** Shared by all repositories. A user who asks for a scan of a small target gets all of it read. */
const REQUESTED_SAMPLE_BYTES = 4 * 2 ** 30

/** Starts a scan from the beginning, with the options of the one that it replaces. */
export function beginScan(draft: Draft, target: TargetRecord, options: ScanOptions = {}): void {
  const { now } = draft.stamp
  const { scan: running, suspects = [], ...rest } = target
  const earlier = running?.readData || []
  const readsAll = options.readData === true || earlier === true
  const isRequested = options.isRequested ?? false
  const scan: Scan = {
    readData: readsAll || [...new Set([...earlier, ...suspects])],
    takeOver: options.takeOver || running?.takeOver || false,
    isRequested,
    period: readsAll ? wholeCycle(now) : duePeriod(target, now, isRequested),
  }

  const { name, uid } = target.meta
  endJobs(draft, uid)
  draft.put('dataBackupTarget', name, {
    ...rest,
    scan,
    nextScanAt: now + SCAN_INTERVAL_MS,
  })

  // A known target keeps its phase, so that its finding does not come and go with each attempt.
  const phase = target.status.scannedAt === undefined ? 'Pending' : target.status.phase
  const message = phase === 'Failed' ? target.status.message : ''
  putTargetStatus(draft, name, { phase, message, scanning: true })
}

/** Starts a regular scan, or takes the next step of the running one or of the nodes' checks. */
export function advanceScan(draft: Draft, target: TargetRecord): void {
  const { meta, scan, status } = target
  if (!status.scanning) {
    const isDue = isScanDue(target, draft.stamp.now) && chooseNode(draft.state, meta.name)
    if (isDue) beginScan(draft, target)
    else if (status.scannedAt !== undefined) advanceNodeChecks(draft, target)
    return
  }

  const job = draft.get('dataBackupJob', jobId(target))
  if (!job && !scan?.opened) return startCheck(draft, target)

  // Reading pages can take hours, in which a new node must not wait for its check.
  const awaitsNodes = scan?.opened && advanceNodeChecks(draft, target)
  if (awaitsNodes) return
  if (!job) return finishChecks(draft, target, scan!.opened!)

  const failure = failureOf(draft, [job])
  if (failure) return failScan(draft, target, failure, job)
  if (job.phase !== 'Ready') return
  if (job.spec.task.type === 'Check') finishOpening(draft, target, job)
  else finishPage(draft, target, job)
}

function jobId({ meta }: TargetRecord): string {
  return `${meta.uid}/scan`
}

function finishOpening(draft: Draft, target: TargetRecord, job: BackupJob): void {
  const { name, uid } = target.meta
  const { otherWriter, repositories = 0 } = job.status
  const scan = { ...target.scan, opened: { node: job.node, repositories } }

  // A node that could not write has left the previous token in place.
  const token = job.status.token ?? target.token
  endJobs(draft, uid)
  draft.put('dataBackupTarget', name, { ...target, scan, token })
  putTargetStatus(draft, name, { otherWriter })
  recheckNodes(draft, name, () => true)
  putAccess(draft, name, { [job.node]: foundBy(job) })
}

function finishChecks(
  draft: Draft,
  target: TargetRecord,
  opened: NonNullable<Scan['opened']>,
): void {
  const { name } = target.meta
  const { fault } = summarizeAccess(target)
  const isEmpty = opened.repositories === 0 && backupsIn(draft.state, name).length === 0

  // A new target that the nodes do not share must take no backups, and its location can change.
  // One that has backups is still listed, because a single node can restore them.
  if (fault && isEmpty && target.status.scannedAt === undefined) {
    return failScan(draft, target, fault)
  }

  const scannedAt = target.status.scannedAt ?? draft.stamp.now
  putTargetStatus(draft, name, {
    phase: fault ? 'Failed' : 'Ready',
    message: fault ?? '',
    scannedAt,
  })

  if (isEmpty) return finishScan(draft, name, wholeCycle(draft.stamp.now))

  // A deletion rewrites packs, which a scan would take for lost ones.
  const isPruning = [...draft.state.table('dataBackupJob').values()].some(
    (one) => one.target === name && one.spec.task.type === 'Delete' && one.phase === 'Pending',
  )
  if (!isPruning) startPage(draft, target, opened.node)
}

function finishPage(draft: Draft, target: TargetRecord, job: BackupJob): void {
  const { name, uid } = target.meta
  const problems = importPage(draft, target, job)
  if (!problems || importDeletedSources(draft, job)) return
  if (!applyHealth(draft, job, backupsOnPage(draft.state, job))) return

  for (const problem of problems.slice(0, MAX_EVENTS)) {
    draft.event('Warning', 'BackupUnreadable', `backup-target/${name}`, problem)
  }

  // The scans that follow will not return to this period, so the next one makes up for it.
  for (const { error, repository } of job.status.health ?? []) {
    if (error) requestScan(draft, name, SCAN_INTERVAL_MS, repository)
  }

  if (problems[0] && target.status.phase !== 'Failed') {
    putTargetStatus(draft, name, { message: `not all backups are readable: ${problems[0]}` })
  }

  // An agent of an earlier release has read only a sample, unless it was to read everything.
  const hasRead = job.status.hasReadPeriod || target.scan?.readData === true
  const scan = { ...target.scan, period: hasRead ? target.scan?.period : undefined }
  const next = { ...draft.get('dataBackupTarget', name)!, scan }
  draft.put('dataBackupTarget', name, next)

  endJobs(draft, uid)
  if (job.status.next) startPage(draft, next, job.node, job.status.next)
  else finishScan(draft, name, scan.period)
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
  const node = chooseNode(draft.state, meta.name, preferredNode(draft.state, meta.name))
  if (!node) return failScan(draft, target, NO_NODE)

  startJob(
    draft,
    { id: jobId(target), node, target: meta.name },
    {
      ...checkTask(draft.state, target),
      // If a known target looks empty, its share is not mounted.
      create: !spec.readOnly && status.scannedAt === undefined,
      takeOver: scan?.takeOver,
      deletedSources: deletedSources(draft.state, meta.name),
      newToken: draft.stamp.uid,
    },
  )
}

function startPage(draft: Draft, target: TargetRecord, node: string, after?: string): void {
  const { meta, scan } = target
  const { recoveryKey } = draft.get('dataBackupSecret', meta.name)!
  const known = backupsIn(draft.state, meta.name)
    .filter(({ hasData }) => hasData)
    .map((backup) => backup.meta.uid)

  const shareBytes = Math.floor(REQUESTED_SAMPLE_BYTES / (scan?.opened?.repositories || 1))
  startJob(
    draft,
    { id: jobId(target), node, target: meta.name },
    {
      type: 'Scan',
      dataKey: dataKeyOf(recoveryKey),
      after,
      known: known.slice(0, MAX_KNOWN),
      readData: scan?.readData,
      readPeriod: scan?.period,
      sampleBytes: scan?.isRequested ? shareBytes : undefined,
    },
  )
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

function finishScan(draft: Draft, name: string, read: ReadPeriod | undefined): void {
  const { now } = draft.stamp
  const { scan: _, ...idle } = draft.get('dataBackupTarget', name)!
  const target = { ...idle, isScanCurrent: true }
  draft.put('dataBackupTarget', name, read ? withPeriodRead(target, read, now) : target)
  putTargetStatus(draft, name, { scanning: false, scannedAt: now })

  const hasBacklog = read && now - read.to > SCAN_INTERVAL_MS
  if (hasBacklog) requestScan(draft, name)
}

/** The next attempt reads the same data, but must not take the target over by surprise. */
function failScan(draft: Draft, target: TargetRecord, message: string, job?: BackupJob): void {
  const { name, uid } = target.meta
  endJobs(draft, uid)

  const scan = { readData: target.scan?.readData }
  draft.put('dataBackupTarget', name, { ...target, scan, isScanCurrent: false })
  putTargetStatus(draft, name, { scanning: false })
  requestScan(draft, name, RETRY_MS)

  // The next attempt then prefers another node.
  if (job?.phase === 'Failed') putAccess(draft, name, { [job.node]: { fault: job.message } })
  else failTarget(draft, name, message)
}
