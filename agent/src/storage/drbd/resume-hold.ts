/**
 * Decides when a primary without a complete disk stays suspended although a replica is back. Pure.
 *
 * Such a primary must begin a data generation as it resumes, or it would later accept an absent
 * replica that lacks the new writes. A replica announces its own generation once more just after it
 * has connected. If the two messages cross, DRBD 9.3.5 falls back to the former generation. So the
 * primary may read from no peer until those announcements are over, which keeps it suspended.
 */
import type { KernelResource } from './kernel/index.ts'
import type { RoleInput } from './plan-role.ts'
import type { ResourceRecord } from './records.ts'
import { hasSeveralDataPeers, hasSource } from './sync-source.ts'

/** Whether a primary has lost its last replica, and must be held before one returns. */
export function needsResumeHold({ config, kernel, record }: RoleInput): boolean {
  if (!kernel || record?.isResumeHeld) return false
  return awaitsData(kernel) && !hasSource(kernel) && hasSeveralDataPeers(config)
}

/** Whether the hold is to end, because a replica is back or nothing waits for one. */
export function mayEndResumeHold({ kernel, record }: RoleInput): boolean {
  if (!record?.isResumeHeld || kernel?.device === undefined) return false
  return !awaitsData(kernel) || hasSource(kernel)
}

/** Whether the kernel is to keep the hold. A primary that runs would fail its reads with it. */
export function isResumeHeld(
  record: ResourceRecord | undefined,
  kernel: KernelResource | undefined,
): boolean {
  return record?.isResumeHeld === true && kernel !== undefined && awaitsData(kernel)
}

/** Whether the node is a primary that is suspended because it reaches no data. */
export function awaitsData({ role, suspended }: KernelResource): boolean {
  return role === 'Primary' && suspended.includes('no-data')
}
