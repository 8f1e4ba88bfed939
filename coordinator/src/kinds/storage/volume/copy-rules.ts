/** Keeps hard placement rules true for a copy, which starts in its source's pools unscheduled. */
import { type GroupRule, localName, NO_RULES, type Volume } from '@keelson/shared/model'
import { brokenTenantRule, brokenVolumeRules } from '../../../placement/index.ts'
import type { Draft } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { isUnconstrained } from '../../common/rules.ts'

/** Raises FAILED_PRECONDITION if a copy for another tenant may not be where its source is. */
export function requireTenantRules(draft: Draft, name: string, source: Volume): void {
  const volume = draft.get('volume', name)!
  // The owner's data is in these pools already, and must stay restorable.
  if (volume.meta.tenant === source.meta.tenant) return

  const problem = brokenTenantRule(draft.state, volume)
  if (problem === undefined) return

  refusePrecondition(
    `volume "${name}" cannot start in the pools of its source: ${problem}`,
    'make an image of the source, and create the volume from that image',
  )
}

/**
 * Takes a new copy that stays where it is out of the required anti-affinity groups that have no
 * room for it there. As a member, it would also make its source noncompliant. Returns the notes.
 */
export function leaveCrowdedGroups(draft: Draft, name: string): readonly string[] {
  const volume = draft.get('volume', name)!
  const { rules, ...spec } = volume.spec
  const crowded = rules?.groups.filter((group) => isCrowded(draft, volume, group)) ?? []
  if (!rules || crowded.length === 0) return []

  const kept = { ...rules, groups: rules.groups.filter((group) => !crowded.includes(group)) }
  draft.put('volume', name, {
    ...volume,
    spec: isUnconstrained(kept) ? spec : { ...spec, rules: kept },
  })
  return crowded.map(
    (group) =>
      `volume "${localName(name)}" does not join the anti-affinity group "${group.name}", because it is stored with its source`,
  )
}

function isCrowded({ state }: Draft, volume: Volume, group: GroupRule): boolean {
  if (group.relation !== 'Apart' || group.strength !== 'Required') return false

  // The pool may break other rules too, so only a difference shows the group's effect.
  const brokenWith = (groups: readonly GroupRule[]): string => {
    const spec = { ...volume.spec, rules: { ...NO_RULES, groups } }
    return JSON.stringify(brokenVolumeRules(state, { ...volume, spec }))
  }
  return brokenWith([group]) !== brokenWith([])
}
