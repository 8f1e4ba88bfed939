/** Enforces hard placement rules for a copy, which starts in its source's pools, unscheduled. */
import {
  type GroupRule,
  hasSnapshotCopy,
  localName,
  NO_RULES,
  type Snapshot,
  snapshotCopies,
  type Volume,
} from '@keelson/shared/model'
import { brokenTenantRule, brokenVolumeRules } from '../../../placement/index.ts'
import { type Draft, dataReplicas, type StateView } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { isUnconstrained } from '../../common/rules.ts'

/** Raises FAILED_PRECONDITION if a copy's tenant may not use the pools of the copy's source. */
export function requireTenantRules(draft: Draft, name: string, source: Volume): void {
  const volume = draft.get('volume', name)!
  // Within one tenant there is no check: its data is already in these pools, and must stay
  // restorable.
  if (volume.meta.tenant === source.meta.tenant) return

  const problem = brokenTenantRule(draft.state, volume)
  if (problem === undefined) return

  refusePrecondition(
    `volume "${name}" cannot start in the pools of its source: ${problem}`,
    'make an image of the source, and create the volume from that image',
  )
}

/**
 * Removes a new copy from each required anti-affinity group that its location violates. As a
 * member, it would also make its source noncompliant. Returns notes for the user.
 */
export function leaveCrowdedGroups(draft: Draft, name: string): readonly string[] {
  const volume = draft.get('volume', name)!
  const { rules, ...spec } = volume.spec
  const crowded = rules?.groups.filter((group) => isCrowded(draft, volume, group)) ?? []
  if (!rules || crowded.length === 0) return []

  const remainingRules = {
    ...rules,
    groups: rules.groups.filter((group) => !crowded.includes(group)),
  }

  draft.put('volume', name, {
    ...volume,
    spec: isUnconstrained(remainingRules) ? spec : { ...spec, rules: remainingRules },
  })

  return crowded.map(
    (group) =>
      `volume "${localName(name)}" does not join the anti-affinity group "${group.name}", because it is stored with its source`,
  )
}

/** Whether `group` is a required anti-affinity rule that the volume's location violates. */
function isCrowded({ state }: Draft, volume: Volume, group: GroupRule): boolean {
  if (group.relation !== 'Apart' || group.strength !== 'Required') return false

  return violatesConstraints(state, volume, { rules: { ...NO_RULES, groups: [group] } })
}

/**
 * Whether the snapshot is stored in pools that the storage class of its volume (`source`) does not
 * allow. That happens when the volume migrates to another class and leaves its snapshots behind.
 */
export function isLeftOutsideClass(state: StateView, snapshot: Snapshot, source: Volume): boolean {
  const current = dataReplicas(source)
  const [template] = current
  const { pool, storageClass } = source.spec
  if (!template || storageClass === '') return false

  // A snapshot that is stored with a current replica was not left behind.
  if (current.some((replica) => hasSnapshotCopy(snapshot, replica))) return false

  // Check the class against an imaginary volume with a replica wherever the snapshot has a copy.
  const replicas = snapshotCopies(snapshot).map((copy) => ({
    ...template,
    node: copy.node,
    pool: copy.pool,
  }))

  return violatesConstraints(
    state,
    { ...source, status: { ...source.status, replicas } },
    { pool, storageClass },
  )
}

/** Whether the volume's pools break these constraints, regardless of any others. */
export function violatesConstraints(
  state: StateView,
  volume: Volume,
  constraints: Partial<Volume['spec']>,
): boolean {
  // Only a replica's first violation is reported, so another constraint could hide these. Remove
  // the volume's own constraints, and see whether adding the given ones changes the violations.
  const unconstrained = { ...volume.spec, nodes: [], pool: '', rules: NO_RULES, storageClass: '' }
  const violations = (spec: Volume['spec']): string =>
    JSON.stringify(brokenVolumeRules(state, { ...volume, spec }))

  return violations({ ...unconstrained, ...constraints }) !== violations(unconstrained)
}
