/**
 * The units that a rebalance moves: a VM with the volumes that only it uses, or any other single
 * volume. Each has a placement, and rules that limit it.
 */
import { assert } from '@keelson/shared/errors'
import type {
  DomainRule,
  FailoverMode,
  Fleet,
  Locality,
  PlacedVm,
  PlacedVolume,
} from '../fleet/index.ts'

/** The placement rules that moves must satisfy, by VM or volume name. */
export interface MoveRules {
  /** 1 for every node row that the VM may run on or fail over to; undefined allows all. */
  vmNodes(vm: string, fleet: Fleet): Uint8Array | undefined
  /** 1 for every pool row the volume may use; undefined allows all. */
  volumePools(volume: string, fleet: Fleet): Uint8Array | undefined
  volumeSpread(volume: string): readonly DomainRule[]
  locality(vm: string): Locality
  failoverMode(vm: string): FailoverMode
  /** Whether this VM's or volume's masks depend on other placements, and so cannot be cached. */
  dynamic(name: string): boolean
}

export interface UnitVolume {
  readonly name: string
  readonly sizeBytes: number
  readonly spread: readonly DomainRule[]
  readonly pinned: boolean
  /** Whether its allowed pools depend on where other workloads are. */
  readonly dynamic: boolean
}

/** A VM with the volumes that only it uses, or a single shared or unattached volume. */
export interface MoveUnit {
  readonly row: number
  readonly vm: PlacedVm | undefined
  readonly locality: Locality
  readonly failoverMode: FailoverMode
  /** Whether its VM's allowed nodes depend on where other workloads are; false without a VM. */
  readonly dynamic: boolean
  readonly volumes: readonly UnitVolume[]
  /** Unit rows of the volumes that its VM shares with other VMs. */
  readonly shared: readonly number[]
  /** Rows of the units whose VMs share its volume. */
  readonly users: readonly number[]
}

/** Where a unit is. */
export interface UnitPlacement {
  /** The VM's node row; -1 without a VM. */
  readonly node: number
  /** Row of its failover node; -1 without one. */
  readonly failoverNode: number
  /** For each volume the pool rows of its replicas. */
  readonly pools: readonly (readonly number[])[]
}

/**
 * Splits a fleet into the units that a rebalance moves, and returns them with their placements.
 * Each VM forms a unit with the volumes that only it uses; each shared or unattached volume is a
 * unit of its own. Units are sorted by name, so that plans are deterministic.
 */
export function buildMoveUnits(
  fleet: Fleet,
  rules: MoveRules,
): { units: MoveUnit[]; places: UnitPlacement[] } {
  const vmNames = namesOf(fleet.vms)
  const vmsByVolume = groupVmsByVolume(fleet, vmNames)
  const belongsToOneVm = (volume: string) => vmsByVolume.get(volume)?.length === 1
  const standaloneVolumes = namesOf(fleet.volumes).filter((name) => !belongsToOneVm(name))

  // A row is an index into `units`: VMs come first, then the standalone volumes.
  const volumeRows = new Map(standaloneVolumes.map((name, index) => [name, vmNames.length + index]))
  const vmRows = new Map(vmNames.map((name, row) => [name, row]))

  const existingVolumesOf = (vm: string) =>
    fleet.vms.get(vm)!.volumes.filter((volume) => fleet.volumes.has(volume))

  const ownVolumesOf = (vm: string) => existingVolumesOf(vm).filter(belongsToOneVm)
  const sharedVolumesOf = (vm: string) =>
    existingVolumesOf(vm).filter((volume) => !belongsToOneVm(volume))

  const units: MoveUnit[] = [
    ...vmNames.map(
      (name, row): MoveUnit => ({
        row,
        vm: fleet.vms.get(name)!,
        locality: rules.locality(name),
        failoverMode: rules.failoverMode(name),
        // True if its allowed nodes change as other workloads move, as with a preferred affinity.
        dynamic: rules.dynamic(name),
        volumes: ownVolumesOf(name).map((volume) => unitVolume(fleet, volume, rules)),
        shared: sharedVolumesOf(name).map((volume) => volumeRows.get(volume)!),
        users: [],
      }),
    ),
    ...standaloneVolumes.map(
      (name): MoveUnit => ({
        row: volumeRows.get(name)!,
        vm: undefined,
        locality: 'Ignored',
        failoverMode: 'None',
        dynamic: false,
        volumes: [unitVolume(fleet, name, rules)],
        shared: [],
        users: (vmsByVolume.get(name) ?? []).map((vm) => vmRows.get(vm)!),
      }),
    ),
  ]

  return { units, places: units.map((unit) => placementOf(fleet, unit)) }
}

/** Maps the name of each existing volume that is in use to the names of the VMs that use it. */
function groupVmsByVolume(fleet: Fleet, vms: readonly string[]): Map<string, string[]> {
  const vmsByVolume = new Map<string, string[]>()
  for (const vm of vms) {
    for (const volume of fleet.vms.get(vm)!.volumes) {
      if (fleet.volumes.has(volume)) {
        vmsByVolume.set(volume, [...(vmsByVolume.get(volume) ?? []), vm])
      }
    }
  }

  return vmsByVolume
}

/** Collects the size and move constraints of a volume, as the rebalance search needs them. */
function unitVolume(fleet: Fleet, name: string, rules: MoveRules): UnitVolume {
  const { pinned, sizeBytes } = volumeOf(fleet, name)
  const spread = rules.volumeSpread(name)
  return { name, sizeBytes, spread, pinned, dynamic: rules.dynamic(name) }
}

function volumeOf(fleet: Fleet, name: string): PlacedVolume {
  const volume = fleet.volumes.get(name)
  assert(volume !== undefined, `volume ${name} is not in the fleet`)
  return volume
}

/** Reads where a unit's VM and replicas are now. Both node fields are -1 if the unit has no VM. */
function placementOf(fleet: Fleet, { vm, volumes }: MoveUnit): UnitPlacement {
  return {
    node: vm?.node ?? -1,
    failoverNode: vm?.failoverNode ?? -1,
    pools: volumes.map(({ name }) => volumeOf(fleet, name).pools),
  }
}

/** Updates the fleet's VM and volumes to match a unit's placement. */
export function writePlacement(
  fleet: Fleet,
  { vm, volumes }: MoveUnit,
  placement: UnitPlacement,
): void {
  for (const [index, { name }] of volumes.entries()) {
    const volume = volumeOf(fleet, name)
    const pools = placement.pools[index]!
    if (volume.pools !== pools) fleet.putVolume({ ...volume, pools })
  }

  if (!vm) return

  const current = fleet.vms.get(vm.name)!
  const { node, failoverNode } = placement
  if (current.node !== node || current.failoverNode !== failoverNode) {
    fleet.putVm({ ...current, node, failoverNode })
  }
}

/** The volume bytes to copy to move a unit from one placement to another. */
export function copiedBytes({ volumes }: MoveUnit, from: UnitPlacement, to: UnitPlacement): number {
  let bytes = 0
  for (let volume = 0; volume < volumes.length; volume++) {
    const fromPools = from.pools[volume]!
    const toPools = to.pools[volume]!
    if (fromPools === toPools) continue

    for (let i = 0; i < toPools.length; i++) {
      const isNewReplica = !fromPools.includes(toPools[i]!)
      if (isNewReplica) bytes += volumes[volume]!.sizeBytes
    }
  }

  return bytes
}

/** Whether two placements are equal, including the order of their replicas. */
export function isSamePlacement(a: UnitPlacement, b: UnitPlacement): boolean {
  if (a.node !== b.node || a.failoverNode !== b.failoverNode) return false
  return a.pools.every((poolsInA, volume) => {
    const poolsInB = b.pools[volume]!
    return poolsInA === poolsInB || poolsInA.every((pool, index) => pool === poolsInB[index])
  })
}

/** Reorders the replicas of `to`, so that those that do not move keep their index in `from`. */
export function alignReplicaOrder(from: UnitPlacement, to: UnitPlacement): UnitPlacement {
  const pools = to.pools.map((toPools, volume) => {
    const fromPools = from.pools[volume]!
    const addedPools = toPools.filter((pool) => !fromPools.includes(pool))

    // A rebalance keeps the number of replicas, so there is an added pool for each dropped one.
    return fromPools.map((pool) => (toPools.includes(pool) ? pool : addedPools.shift()!))
  })

  return { ...to, pools }
}

function namesOf(workloads: Fleet['vms' | 'volumes']): string[] {
  return workloads.byName().map(({ name }) => name)
}
