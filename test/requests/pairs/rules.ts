/** Checks isolation and the hard placement rules of the world, without the scheduler. */
import {
  isDiskful,
  isImageCopy,
  NO_RULES,
  type PlacementRules,
  type Volume,
  type VolumeSpec,
} from '@keelson/shared/model'
import type { StateView } from '../../../coordinator/src/state/index.ts'
import { isInTree } from './usage.ts'

/** A VM on a node or a replica in a pool, also while it is still arriving. */
export interface Occupant {
  readonly kind: 'VM' | 'volume'
  /** A temporary volume has the name, tenant and rules of the volume that it will replace. */
  readonly name: string
  readonly tenant: string | undefined
  readonly rules: PlacementRules | undefined
  readonly node: string
  /** Empty for a VM. */
  readonly pool: string
  readonly storageClass: string
}

/** Whose data each migration's copy holds.  */
const tenantsOfCopies = new Map<string, string | undefined>()

/** Everything that takes a place, except cached images, which belong to their pool. */
export function occupantsOf(state: StateView): readonly Occupant[] {
  const occupants: Occupant[] = []

  for (const { meta, spec, status } of state.table('virtualMachine').values()) {
    const vm = { name: meta.name, tenant: meta.tenant, rules: spec.rules }
    for (const node of [status.node, status.targetNode].filter(Boolean)) {
      occupants.push({ ...vm, kind: 'VM', node, pool: '', storageClass: '' })
    }
  }

  for (const volume of state.volumes.values()) {
    if (isImageCopy(volume.meta.name) || volume.meta.deletionRequestedAt !== undefined) continue

    const [{ meta }, { rules, storageClass }] = representedBy(state, volume)
    if (meta.uid !== volume.meta.uid) tenantsOfCopies.set(volume.meta.uid, meta.tenant)

    const tenant = meta.tenant ?? tenantsOfCopies.get(volume.meta.uid)
    const owner = { name: meta.name, tenant, rules, storageClass }
    for (const { node, phase, pool } of volume.status.replicas.filter(isDiskful)) {
      if (phase === 'Deleting' || isStaging(state, volume, node, pool)) continue

      occupants.push({ ...owner, kind: 'volume', node, pool })
    }
  }

  return occupants
}

/** The staging replica that each volume had last, as `node/pool`. */
const stagingPlaces = new Map<string, string>()

/** A staging replica is in the pool of the replica that it copies, until a move takes it away. */
function isStaging(state: StateView, volume: Volume, node: string, pool: string): boolean {
  const { meta, status } = state.volumes.get(volume.status.temporaryFor ?? '') ?? volume
  const { migration, move, replicas } = status
  const old = migration?.isStaged && replicas.find((replica) => replica.node === migration.node)
  if (old) stagingPlaces.set(meta.uid, `${old.node}/${old.pool}`)

  const isLeaving = migration?.isStaged === true || move?.fromNode === node
  return isLeaving && stagingPlaces.get(meta.uid) === `${node}/${pool}`
}

function representedBy(state: StateView, volume: Volume): readonly [Volume, VolumeSpec] {
  const source = state.volumes.get(volume.status.temporaryFor ?? '')
  if (source?.status.migration) return [source, source.status.migration.spec]

  if (isUnfinishedClone(state, volume)) {
    return [volume, { ...volume.spec, storageClass: '', rules: NO_RULES }]
  }

  for (const { bootChange } of state.table('virtualMachine').values()) {
    const goal = bootChange?.goal
    if (goal?.type !== 'Reinstall' || goal.volume.uid !== volume.meta.uid) continue

    const old = state.volumes.get(goal.oldVolume.name)
    if (old) return [old, { ...old.spec, storageClass: volume.spec.storageClass }]
  }

  return [volume, volume.spec]
}

/** A VM clone's disks start in their sources' pools. Its tenant's deletion may find them there. */
function isUnfinishedClone(state: StateView, { meta, spec }: Volume): boolean {
  if (spec.sourceSnapshot === '') return false
  if (state.table('tenant').get(meta.tenant ?? '')?.meta.deletionRequestedAt) return true

  return [...state.table('virtualMachine').values()].some(
    ({ relocation, status }) =>
      relocation && status.disks.some(({ volume }) => volume === meta.name),
  )
}

/** One line for each violation. */
export function brokenRules(state: StateView): readonly string[] {
  const occupants = occupantsOf(state)

  return occupants.flatMap((one) => {
    const neighbors = occupants.filter(
      ({ kind, name, node }) => kind === one.kind && node === one.node && name !== one.name,
    )

    const problems = [...ownRules(state, one, neighbors), ...tenantRules(state, one, neighbors)]
    return problems.map((problem) => `${one.kind} ${one.name} on ${one.node} ${problem}`)
  })
}

function* ownRules(
  state: StateView,
  { node, pool, rules, storageClass, tenant }: Occupant,
  neighbors: readonly Occupant[],
): Generator<string> {
  if (rules?.excludedNodes.includes(node)) yield 'is on an excluded node'
  if (rules?.nodes.length && !rules.nodes.includes(node)) yield `is not on ${rules.nodes}`

  for (const group of rules?.groups ?? []) {
    const member = neighbors.find(
      (one) => one.tenant === tenant && one.rules?.groups.some(({ name }) => name === group.name),
    )
    if (member) yield `shares the node with ${member.name} of its anti-affinity group`
  }

  const wanted = state.classes.get(storageClass)?.spec
  if (!wanted) return

  const { kind } = state.pools.get(`${node}/${pool}`)!.spec
  const isAllowed = wanted.pool === '' ? wanted.poolKinds.includes(kind) : wanted.pool === pool
  if (!isAllowed) yield `is in pool ${pool}, outside its class ${storageClass}`
}

function* tenantRules(
  state: StateView,
  { node, pool, tenant }: Occupant,
  neighbors: readonly Occupant[],
): Generator<string> {
  for (const { meta, spec } of state.table('tenant').values()) {
    if (!isInTree(tenant, meta.name)) continue

    // The world's selectors all have the form "!label".
    const avoided = spec.nodeSelector.slice(1)
    if (avoided in state.nodes.get(node)!.meta.labels) yield `breaks the selector of ${meta.name}`

    const stranger = neighbors.find((one) => one.pool === pool && !isInTree(one.tenant, meta.name))
    if (stranger && spec.isolationLevel === 'Storage') yield `is not isolated from ${stranger.name}`
  }
}
