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

/** What the placement of workloads has to keep, asked by name. */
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
  readonly dynamic: boolean
}

/** What moves as one. */
export interface MoveUnit {
  readonly row: number
  readonly vm: PlacedVm | undefined
  readonly locality: Locality
  readonly failoverMode: FailoverMode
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

/** The units of a fleet, and where each is; the same order for the same names. */
export function buildMoveUnits(
  fleet: Fleet,
  rules: MoveRules,
): { units: MoveUnit[]; places: UnitPlacement[] } {
  const users = new Map<string, string[]>()
  const vms = namesOf(fleet.vms)
  for (const name of vms) {
    for (const volume of fleet.vms.get(name)!.volumes) {
      if (fleet.volumes.has(volume)) users.set(volume, [...(users.get(volume) ?? []), name])
    }
  }

  const alone = namesOf(fleet.volumes).filter((name) => users.get(name)?.length !== 1)
  const volumeRows = new Map(alone.map((name, index) => [name, vms.length + index]))
  const vmRows = new Map(vms.map((name, row) => [name, row]))
  const volumesOf = (vm: string, own: boolean) =>
    fleet.vms
      .get(vm)!
      .volumes.filter(
        (volume) => fleet.volumes.has(volume) && (users.get(volume)!.length === 1) === own,
      )

  const units: MoveUnit[] = [
    ...vms.map(
      (name, row): MoveUnit => ({
        row,
        vm: fleet.vms.get(name)!,
        locality: rules.locality(name),
        failoverMode: rules.failoverMode(name),
        dynamic: rules.dynamic(name),
        volumes: volumesOf(name, true).map((volume) => unitVolume(fleet, volume, rules)),
        shared: volumesOf(name, false).map((volume) => volumeRows.get(volume)!),
        users: [],
      }),
    ),
    ...alone.map(
      (name): MoveUnit => ({
        row: volumeRows.get(name)!,
        vm: undefined,
        locality: 'Ignored',
        failoverMode: 'None',
        dynamic: false,
        volumes: [unitVolume(fleet, name, rules)],
        shared: [],
        users: (users.get(name) ?? []).map((vm) => vmRows.get(vm)!),
      }),
    ),
  ]

  return { units, places: units.map((unit) => placeOf(fleet, unit)) }
}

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

function placeOf(fleet: Fleet, { vm, volumes }: MoveUnit): UnitPlacement {
  return {
    node: vm?.node ?? -1,
    failoverNode: vm?.failoverNode ?? -1,
    pools: volumes.map(({ name }) => volumeOf(fleet, name).pools),
  }
}

/** Writes a place into a fleet. */
export function writePlacement(
  fleet: Fleet,
  { vm, volumes }: MoveUnit,
  place: UnitPlacement,
): void {
  for (const [index, { name }] of volumes.entries()) {
    const volume = volumeOf(fleet, name)
    const pools = place.pools[index]!
    if (volume.pools !== pools) fleet.putVolume({ ...volume, pools })
  }

  if (!vm) return

  const now = fleet.vms.get(vm.name)!
  const { node, failoverNode } = place
  if (now.node !== node || now.failoverNode !== failoverNode) {
    fleet.putVm({ ...now, node, failoverNode })
  }
}

/** Bytes copied to bring a unit from one place to another. */
export function copiedBytes({ volumes }: MoveUnit, from: UnitPlacement, to: UnitPlacement): number {
  let bytes = 0
  for (let volume = 0; volume < volumes.length; volume++) {
    const before = from.pools[volume]!
    const after = to.pools[volume]!
    if (before === after) continue

    for (let i = 0; i < after.length; i++) {
      if (!before.includes(after[i]!)) bytes += volumes[volume]!.sizeBytes
    }
  }

  return bytes
}

/** Whether two places are the same. */
export function isSamePlacement(a: UnitPlacement, b: UnitPlacement): boolean {
  if (a.node !== b.node || a.failoverNode !== b.failoverNode) return false
  return a.pools.every((rows, volume) => {
    const others = b.pools[volume]!
    return rows === others || rows.every((row, index) => row === others[index])
  })
}

/** The same place with every replica that stays in its old position. */
export function alignReplicaOrder(from: UnitPlacement, to: UnitPlacement): UnitPlacement {
  const pools = to.pools.map((rows, volume) => {
    const before = from.pools[volume]!
    const added = rows.filter((row) => !before.includes(row))
    return before.map((row) => (rows.includes(row) ? row : added.shift()!))
  })

  return { ...to, pools }
}

function namesOf(things: Fleet['vms' | 'volumes']): string[] {
  return things.byName().map(({ name }) => name)
}
