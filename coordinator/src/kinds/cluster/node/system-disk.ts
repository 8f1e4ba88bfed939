/** Records what a node's agent reports about its system disk. */
import {
  type Node,
  SYSTEM_DISK_CONDITION,
  SYSTEM_DISK_FULL,
  SYSTEM_DISK_LOW,
  type SystemDiskProblem,
  setCondition,
} from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'

/** Sets the condition, which exists only during a problem, and emits its events. */
export function withSystemDisk(
  draft: Draft,
  node: Node,
  problem: SystemDiskProblem | undefined,
): Node {
  const { meta, status } = node
  const subject = `node/${meta.name}`
  const before = status.conditions.find(({ type }) => type === SYSTEM_DISK_CONDITION)
  if (!problem) {
    if (!before) return node

    draft.event('Normal', 'SystemDiskRecovered', subject, 'the system disk has space again')
    const conditions = status.conditions.filter((condition) => condition !== before)
    return { ...node, status: { ...status, conditions } }
  }

  const { full, message } = problem
  const reason = full ? SYSTEM_DISK_FULL : SYSTEM_DISK_LOW
  if (before?.reason !== reason) draft.event('Warning', reason, subject, message)

  const condition = { type: SYSTEM_DISK_CONDITION, status: 'False', reason, message } as const
  const conditions = setCondition(status.conditions, condition, draft.stamp.now)
  return { ...node, status: { ...status, conditions } }
}
