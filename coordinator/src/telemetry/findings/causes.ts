/** Traces findings to their root cause, and decides which of them planned work explains. */
import { subjectName } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { FindingCase } from './cases.ts'
import type { FindingGroup } from './finding-group.ts'

/** A group with its final urgency. */
export interface ExplainedGroup extends FindingGroup {
  /** The reason of the group that explains all its cases. That group has no cause itself. */
  readonly causedBy?: string | undefined
}

interface Link {
  readonly reason: string
  readonly found: FindingCase
}

/** `diverged` are those of the groups whose resources can be the cause of another problem. */
export function explainFindings(
  state: StateView,
  groups: readonly FindingGroup[],
  diverged: readonly FindingGroup[],
  now: number,
): readonly ExplainedGroup[] {
  const isShutDown = groups.some(({ reason }) => reason === 'ClusterShutDown')
  const links = new Map<string, Link>()
  for (const { cases, reason } of diverged) {
    for (const found of cases) links.set(found.subject, { reason, found })
  }

  /** Causes point from workloads down to nodes, so they have no cycle. */
  function rootsOf(link: Link): readonly Link[] {
    const causes = (link.found.causes ?? []).flatMap((subject) => links.get(subject) ?? [])
    return causes.length > 0 ? causes.flatMap(rootsOf) : [link]
  }

  /** A node that fails while its VMs are still leaving was not meant to go down yet. */
  function isInMaintenance({ found }: Link): boolean {
    const node = subjectName(found)
    const isEvacuating = state.runningOperation('NodeDrain', `node/${node}`) !== undefined
    return !isEvacuating && now < (state.nodes.get(node)?.status.maintenanceUntil ?? now)
  }

  function explain(group: FindingGroup): ExplainedGroup {
    const { cases, isOutage, reason } = group
    const roots = cases.flatMap((found) => rootsOf({ reason, found }))

    // One case with another cause needs attention of its own.
    const [cause, ...others] = new Set(roots.map((root) => root.reason))
    if (others.length > 0) return group

    const explained = { ...group, causedBy: cause === reason ? undefined : cause }
    if (cause !== 'HostOffline') return explained
    if (isShutDown) return { ...group, urgency: 'Soon', causedBy: 'ClusterShutDown' }
    if (isOutage || !roots.every(isInMaintenance)) return explained

    const suffix = cause === reason ? ' for maintenance' : ''
    return { ...explained, urgency: 'Soon', one: group.one + suffix, many: group.many + suffix }
  }

  return withUrgencyOfEffects(groups.map(explain))
}

/** Readers that show only root causes must not miss an urgent problem. */
function withUrgencyOfEffects(groups: readonly ExplainedGroup[]): readonly ExplainedGroup[] {
  const urgentCauses = new Set(
    groups.filter(({ urgency }) => urgency === 'Now').map(({ causedBy }) => causedBy),
  )

  return groups.map((group) =>
    urgentCauses.has(group.reason) ? { ...group, urgency: 'Now' } : group,
  )
}
