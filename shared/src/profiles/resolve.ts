/** Resolves the inheritance of hardware profiles, and matches nodes to profiles. */
import { KeelsonError } from '../errors/index.ts'
import type { FactExpectations, HardwareProfileSpec, HardwareSection } from '../model/index.ts'
import { type Deviation, findDeviations } from './compare.ts'
import { findFact, type ROLE_FACTS } from './facts.ts'

/** A profile with what it inherits put in. */
export interface ResolvedProfile {
  readonly name: string
  /** Itself, what it extends, and so on. */
  readonly lineage: readonly string[]
  readonly spec: HardwareProfileSpec
}

/** Finds the spec of a profile by name. */
export type FindProfile = (name: string) => HardwareProfileSpec | undefined

/**
 * The profile with what it inherits: of each map the own entries win, entry by entry. Raises
 * NOT_FOUND for a profile that does not exist, and INVALID_ARGUMENT for one that extends itself or
 * speaks of roles that nothing describes.
 */
export function resolveProfile(name: string, find: FindProfile): ResolvedProfile {
  const lineage: string[] = []
  let spec: HardwareProfileSpec = {}
  for (let next: string | undefined = name; next !== undefined;) {
    if (lineage.includes(next)) {
      throw new KeelsonError('INVALID_ARGUMENT', `profile "${next}" extends itself`, {
        details: [[...lineage, next].join(' → ')],
      })
    }

    const found = find(next)
    if (!found) {
      throw new KeelsonError('NOT_FOUND', `hardware profile "${next}" does not exist`, {
        details: lineage.length > 0 ? [`"${lineage.at(-1)}" extends it`] : [],
      })
    }

    lineage.push(next)
    spec = inherit(spec, found)
    next = found.extends
  }

  checkRoles(name, spec)
  return { name, lineage, spec }
}

/** Maps of which each entry is inherited by itself. */
const INHERITED = [
  'disks',
  'links',
  'match',
  'expect',
  'pools',
  'bridges',
  'labels',
  'switchLabels',
] as const

/** `own` with what it does not say itself. */
function inherit(own: HardwareProfileSpec, base: HardwareProfileSpec): HardwareProfileSpec {
  const { extends: _, ...others } = base
  const merged = { ...others, ...own }
  for (const key of INHERITED) {
    if (own[key] && base[key]) Object.assign(merged, { [key]: { ...base[key], ...own[key] } })
  }

  return merged
}

/** INVALID_ARGUMENT for every role that is asked for and not described. */
function checkRoles(name: string, spec: HardwareProfileSpec): void {
  const paths = Object.keys({ ...spec.match, ...spec.expect })
  const asked = paths.flatMap((path) => {
    const fact = findFact(path)
    if (fact?.of !== 'Devices' || fact.role === undefined) return []
    return { at: path, list: fact.list as keyof typeof ROLE_FACTS, role: fact.role }
  })

  for (const [pool, { disks }] of Object.entries(spec.pools ?? {})) {
    asked.push({ at: `pools.${pool}`, list: 'disks', role: disks })
  }

  for (const [bridge, { links }] of Object.entries(spec.bridges ?? {})) {
    asked.push({ at: `bridges.${bridge}`, list: 'links', role: links })
  }

  const missing = asked.filter(({ list, role }) => !Object.hasOwn(spec[list] ?? {}, role))
  if (missing.length === 0) return
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `profile "${name}" refers to roles that it does not define`,
    {
      details: missing.map(({ at, list, role }) => `${at}: ${list} has no role "${role}"`),
    },
  )
}

/** The reasons why a node does not match this profile; empty if it does. */
export function profileMismatchReasons(
  { spec }: ResolvedProfile,
  sections: readonly HardwareSection[],
): readonly Deviation[] {
  return findDeviations(spec, spec.match ?? {}, sections)
}

/** A node's deviations from its profile, worst first. Being a different model counts as one. */
export function findProfileDeviations(
  profile: ResolvedProfile,
  sections: readonly HardwareSection[],
): readonly Deviation[] {
  const { expect = {}, match = {} } = profile.spec
  const alsoExpected = (path: string) => Object.hasOwn(expect, path)
  const kind: FactExpectations = Object.fromEntries(
    Object.entries(match).filter(([path]) => !alsoExpected(path)),
  )

  return findDeviations(profile.spec, { ...kind, ...expect }, sections)
}

/**
 * The profiles that a node matches, except those that another match extends. A profile without
 * criteria is a base for others, and matches no node.
 */
export function matchingProfiles(
  profiles: readonly ResolvedProfile[],
  sections: readonly HardwareSection[],
): readonly ResolvedProfile[] {
  const found = profiles.filter(
    (one) =>
      Object.keys(one.spec.match ?? {}).length > 0 &&
      profileMismatchReasons(one, sections).length === 0,
  )

  const bases = new Set(found.flatMap(({ lineage }) => lineage.slice(1)))
  return found.filter(({ name }) => !bases.has(name))
}
