/**
 * Computes the pod labels by which the network policies of SecurityGroups select their members.
 * Only Keelson sets or removes the group labels.
 */
import { type Direction, GROUPS_CHECKED, limitLabel } from '../tenant/index.ts'
import type { AppReference, SecurityGroup } from './definition.ts'
import {
  APP_PREFIX,
  appLabels,
  enforcedApps,
  includesApp,
  type Labels,
  MEMBER_PREFIX,
  memberLabel,
  wantedApps,
} from './rules.ts'

const LIMITS = (['egress', 'ingress'] as const).map(limitLabel)

/** The app that the labels of a pod name. */
export function appFromPodLabels(labels: Labels = {}): AppReference | undefined {
  const [apiGroup, kind, name] = ['group', 'kind', 'name'].map((one) => labels[APP_PREFIX + one])
  return kind && name ? { ...(apiGroup && { apiGroup }), kind, name } : undefined
}

/**
 * What has to change of a pod's labels; null removes one, and undefined says that nothing has to.
 * A group counts from when its policies are there: before, its members would be closed.
 */
export function labelChange(
  labels: Labels = {},
  app: AppReference | undefined,
  groups: Iterable<SecurityGroup>,
): Readonly<Record<string, string | null>> | undefined {
  const wanted: Record<string, string> = { ...(app && appLabels(app)) }
  for (const group of groups) {
    // In the same write as its memberships, so that a member is never open.
    wanted[GROUPS_CHECKED] = ''

    // An app that leaves stays a member until the group has handed it over.
    const isMember = app && includesApp([...wantedApps(group), ...enforcedApps(group)], app)
    const { limits } = group.status ?? {}
    if (!isMember || !limits) continue

    Object.assign(wanted, memberLabel(group.metadata.name))
    for (const direction of limits as readonly Direction[]) wanted[limitLabel(direction)] = ''
  }

  const spare = Object.keys(labels).filter(
    (name) => !(name in wanted) && (name.startsWith(MEMBER_PREFIX) || LIMITS.includes(name)),
  )

  const missing = Object.entries(wanted).filter(([name, value]) => labels[name] !== value)
  const change = [...missing, ...spare.map((name) => [name, null] as const)]
  return change.length > 0 ? Object.fromEntries(change) : undefined
}
