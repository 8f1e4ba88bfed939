/** Updates a target's status with what jobs learn about it, and decides when it is scanned. */
import { compact } from '@keelson/shared/hardware'
import { type BackupTargetStatus, sameData } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { endJob } from './jobs.ts'
import { summarizeAccess } from './node-faults.ts'
import type { BackupJob, NodeAccess, TargetRecord } from './records.ts'

/** The time between regular scans. */
export const SCAN_INTERVAL_MS = 6 * 3_600_000

/** The time until a scan that follows a failure. */
export const RETRY_MS = 5 * 60_000

type StatusChanges = {
  readonly [K in keyof BackupTargetStatus]?: BackupTargetStatus[K] | undefined
}

/** Changes a target's status. An undefined value removes its field. */
export function putTargetStatus(draft: Draft, name: string, changes: StatusChanges): void {
  const target = draft.get('dataBackupTarget', name)!
  const status = compact({ ...target.status, ...changes }) as BackupTargetStatus
  const next = { ...target, status }
  if (!sameData(next, target)) draft.put('dataBackupTarget', name, next)
}

function dueTime({ nextScanAt, status }: TargetRecord): number {
  return nextScanAt ?? (status.scannedAt ?? 0) + SCAN_INTERVAL_MS
}

/** A target that has never been opened waits for its administrator instead. */
export function isScanDue(target: TargetRecord, now: number): boolean {
  const waitMs = dueTime(target) - now
  // A longer wait means that the clock was set back.
  return target.status.scannedAt !== undefined && (waitMs <= 0 || waitMs > SCAN_INTERVAL_MS)
}

/** Brings the next scan forward. It reads all data of the repository `suspect`. */
export function requestScan(draft: Draft, name: string, delayMs = 0, suspect?: string): void {
  const target = draft.get('dataBackupTarget', name)!
  draft.put('dataBackupTarget', name, {
    ...target,
    nextScanAt: Math.min(dueTime(target), draft.stamp.now + delayMs),
    ...(suspect && { suspects: [...new Set(target.suspects).add(suspect)] }),
  })
}

/** Marks a target as one that cannot be opened. */
export function failTarget(draft: Draft, name: string, message: string): void {
  if (draft.get('dataBackupTarget', name)!.status.phase !== 'Failed') {
    draft.event('Warning', 'BackupTargetFailed', `backup-target/${name}`, message)
  }

  putTargetStatus(draft, name, { phase: 'Failed', message })
}

/**
 * Records what nodes have found just now, and updates the target's status. Undefined forgets a
 * node.
 */
export function putAccess(
  draft: Draft,
  name: string,
  found: Readonly<Record<string, Partial<NodeAccess> | undefined>>,
): void {
  const target = draft.get('dataBackupTarget', name)!
  const nodes = { ...target.nodes }
  for (const [node, changes] of Object.entries(found)) {
    const nodeUid = draft.state.nodes.get(node)?.meta.uid
    const before = nodes[node]?.nodeUid === nodeUid ? nodes[node] : undefined
    if (!changes || !nodeUid) delete nodes[node]
    else nodes[node] = compact({ ...before, nodeUid, checkedAt: draft.stamp.now, ...changes })
  }

  const hasNewFault = Object.keys(found).some(
    (one) => nodes[one]?.fault && !target.nodes?.[one]?.fault,
  )

  const next = { ...target, nodes, ...(hasNewFault && { isScanCurrent: false }) }
  const { fault, localTo, writeError } = summarizeAccess(next)
  draft.put('dataBackupTarget', name, next)
  putTargetStatus(draft, name, { localTo, writeError })

  // A new target becomes Ready in its first scan, once all nodes have answered.
  const { phase, scannedAt } = target.status
  if (fault) {
    failTarget(draft, name, fault)
  } else if (phase === 'Failed' && scannedAt !== undefined) {
    putTargetStatus(draft, name, { phase: 'Ready', message: '' })
  }
}

/** Makes a new check due on the nodes whose last result matches. Their faults stay until then. */
export function recheckNodes(
  draft: Draft,
  name: string,
  matches: (access: NodeAccess) => boolean,
): void {
  const target = draft.get('dataBackupTarget', name)!
  const nodes = Object.entries(target.nodes ?? {}).map(([node, access]) => {
    const { checkedAt: _, ...due } = access
    return [node, matches(access) ? due : access]
  })

  const next = { ...target, nodes: Object.fromEntries(nodes) }
  if (!sameData(next, target)) draft.put('dataBackupTarget', name, next)
}

/** The ID of the job that checks a target from a node. */
export function checkJobId({ meta }: TargetRecord, node: string): string {
  return `${meta.uid}/node-${node}`
}

function recordProblem(
  draft: Draft,
  { node, target }: BackupJob,
  problem: Partial<NodeAccess>,
): void {
  // A check that began before the failure must not clear it.
  const check = draft.get('dataBackupJob', checkJobId(draft.get('dataBackupTarget', target)!, node))
  if (check) endJob(draft, check)

  putAccess(draft, target, { [node]: problem })
}

/** Takes in a node's report on a job. Scans and checks evaluate their own jobs. */
export function recordJobResult(draft: Draft, job: BackupJob): void {
  const { message, phase, status, target: name } = job
  const { type } = job.spec.task
  const before = draft.get('dataBackupTarget', name)?.status
  if (!before || phase === 'Pending' || type === 'Check' || type === 'Scan') return

  const isWrite = !['Restore', 'Verify', 'Browse'].includes(type)
  if (status.failure === 'Unreachable') {
    recordProblem(draft, job, { fault: message })
    return requestScan(draft, name, RETRY_MS)
  }

  if (isWrite && (status.failure === 'Full' || status.failure === 'Denied')) {
    recordProblem(draft, job, { writeError: message })
    putTargetStatus(draft, name, { otherWriter: status.otherWriter })
  }

  // Only a scan can tell whether the fault is in one repository or in the whole target.
  const isDoubtful =
    status.failure === 'WrongKey' ||
    status.failure === 'Denied' ||
    (isWrite && status.failure === 'Damaged')
  if (isDoubtful) requestScan(draft, name, type === 'Delete' ? RETRY_MS : 0)
  if (phase !== 'Ready') return

  // A job's success is no check, but suggests that the nodes with a problem would pass one now.
  if (type === 'Delete' && before.writeError) requestScan(draft, name, RETRY_MS)

  if (before.phase === 'Failed' || (before.writeError && type === 'Commit')) {
    recheckNodes(draft, name, ({ fault, writeError }) => (fault ?? writeError) !== undefined)
  }
}
