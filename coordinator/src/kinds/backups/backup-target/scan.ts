/** Scans a backup target: opens it with its key, then imports unknown backups page by page. */
import { dataKeyOf, MARKER_REPOSITORY, repositoryAccess } from '@keelson/shared/backup-format'
import { errorChain } from '@keelson/shared/errors'
import type { BackupTarget } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { backupsIn } from '../backup/lookup.ts'
import { importBackup } from '../backup/manifest.ts'
import { chooseNode, endJobs, failureOf, jobsOf, NO_NODE, startJob } from '../backup-job/jobs.ts'
import type { BackupJob } from '../backup-job/records.ts'

/** Backups that one transaction imports. */
const BATCH = 50
/** Bounds the size of a job. The node reads the manifests of further known backups needlessly. */
const MAX_KNOWN = 5_000
const MAX_EVENTS = 10

/** Starts a scan from the beginning. A Ready target stays usable meanwhile. */
export function beginScan(draft: Draft, target: BackupTarget): void {
  endJobs(draft, target.meta.uid)
  const phase = target.status.phase === 'Ready' ? 'Ready' : 'Pending'
  putStatus(draft, target, { phase, message: '', scanning: true })
}

/** Takes the next step of a running scan, if one is due. */
export function advanceScan(draft: Draft, target: BackupTarget): void {
  const [job] = jobsOf(draft.state, target.meta.uid)
  if (!job) return startCheck(draft, target)
  const failure = failureOf(draft, [job])
  if (failure) return failScan(draft, target, failure)
  if (job.phase !== 'Ready') return
  const problems = importPage(draft, target, job)
  if (!problems) return
  for (const problem of problems.slice(0, MAX_EVENTS))
    draft.event('Warning', 'BackupUnreadable', `backup-target/${target.meta.name}`, problem)
  const message = problems[0]
    ? `not all backups are readable: ${problems[0]}`
    : target.status.message
  const scanning = job.spec.task.type === 'Check' ? !!job.status.repositories : !!job.status.next
  endJobs(draft, target.meta.uid)
  putStatus(draft, target, { phase: 'Ready', message, scanning, scannedAt: draft.stamp.now })
  if (scanning) startPage(draft, target, job)
}

function startCheck(draft: Draft, target: BackupTarget): void {
  const { meta, spec, status } = target
  const node = chooseNode(draft.state)
  if (!node) return failScan(draft, target, NO_NODE)
  const { recoveryKey } = draft.get('dataBackupSecret', meta.name)!
  const repository = repositoryAccess(recoveryKey, MARKER_REPOSITORY)
  // If a known target looks empty, its share is not mounted.
  const create = !spec.readOnly && status.scannedAt === undefined
  const job = { id: `${meta.uid}/scan`, node, target: meta.name }
  startJob(draft, job, { type: 'Check', repository, create })
}

function startPage(draft: Draft, { meta }: BackupTarget, previous: BackupJob): void {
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
  })
}

/** Returns the page's problems, or undefined if it needs another transaction. */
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
    if (owner && owner !== meta.name)
      problems.push(`backup "${manifest.name}" is already listed in target "${owner}"`)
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
  return problems
}

function failScan(draft: Draft, target: BackupTarget, message: string): void {
  endJobs(draft, target.meta.uid)
  putStatus(draft, target, { phase: 'Failed', message, scanning: false })
  draft.event('Warning', 'BackupTargetFailed', `backup-target/${target.meta.name}`, message)
}

function putStatus(draft: Draft, target: BackupTarget, changes: BackupTarget['status']): void {
  const status = { ...target.status, ...changes }
  draft.put('dataBackupTarget', target.meta.name, { ...target, status })
}
