/** Test fixture: small readable clusters, and random ones that can be searched exhaustively. */
import { type Amount, createFleet, type Fleet, MEMORY } from '../fleet/index.ts'
import {
  IN_SYNC,
  type PlacedRules,
  type ReplicaConstraints,
  type VmRules,
  type VolumeCopies,
} from './rules.ts'

export type { VmRules }

export type VolumeRules = ReplicaConstraints & VolumeCopies

/** One GiB. */
export const GIB = 2 ** 30

/** A node: its memory in GiB and its rack. */
export type NodeLine = readonly [name: string, memoryGib: number, rack: string]

/** Nodes with a pool "p" of 1 TiB each. Failover memory is reserved for `lossLabel`. */
export function createTestFleet(
  nodes: readonly NodeLine[],
  lossLabel = 'rack',
  poolBytes = 1024 * GIB,
): Fleet {
  return createFleet({
    nodes: nodes.map(([name, memoryGib, rack]) => ({
      name,
      labels: rack === '' ? {} : { rack },
      capacity: { memory: memoryGib * GIB, cpu: 64_000 },
    })),
    pools: nodes.map((_, node) => ({ name: 'p', node, capacityBytes: poolBytes })),
    failoverColumns: ['memory'],
    lossLabel,
  })
}

/** Memory of a VM. */
export function memory(gib: number): readonly Amount[] {
  return [{ column: MEMORY, amount: gib * GIB }]
}

/** Puts a VM on a node, with or without a failover node. */
export function putVm(
  fleet: Fleet,
  name: string,
  gib: number,
  node: string,
  { failoverNode, volumes = [] }: { failoverNode?: string; volumes?: readonly string[] } = {},
): void {
  fleet.putVm({
    name,
    node: fleet.nodeRow(node),
    failoverNode: failoverNode === undefined ? -1 : fleet.nodeRow(failoverNode),
    amounts: memory(gib),
    volumes,
    pinned: false,
  })
}

/** Puts the replicas of a volume into the first pools of these nodes. */
export function putVolume(fleet: Fleet, name: string, gib: number, nodes: readonly string[]): void {
  const pools = nodes.map((node) => fleet.poolsOf(fleet.nodeRow(node))[0]!)
  fleet.putVolume({ name, sizeBytes: gib * GIB, pools, pinned: false })
}

/** Rules by name. Unlisted VMs and volumes are unconstrained. */
export function createTestRules({
  vms = {},
  volumes = {},
}: {
  vms?: Readonly<Record<string, Partial<VmRules>>>
  volumes?: Readonly<Record<string, Partial<VolumeRules>>>
} = {}): PlacedRules {
  return {
    offline: undefined,
    vm: (name) => ({
      nodes: undefined,
      locality: 'Ignored',
      failoverMode: 'Any',
      priority: 0,
      ...vms[name],
    }),
    copies: (name) => ({ ...IN_SYNC, ...volumes[name] }),
    replicaConstraints: (name) => ({ pools: undefined, spread: [], ...volumes[name] }),
  }
}
