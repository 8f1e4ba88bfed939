/**
 * Seeded clusters with replicated disks, whose maximum VM count is known from an exact solver.
 * Sizes are MiB. A node may use all but one unit of its free capacity, to match the tool that the
 * numbers are compared with.
 */
import { createFleet, type Fleet, type VmRequest } from '../fleet/index.ts'

const MIB = 1024 ** 2
const CPU_RATIO = 4

/** Memory, the host system's part of it, disk, and cores. */
type Shape = readonly [memory: number, system: number, disk: number, cores: number]
/** Memory, disk and cores of a VM. */
export type VmSize = readonly [memory: number, disk: number, cores: number]

/** Of every five nodes, two have the first shape, two the second and one the third. */
const SHAPES = {
  memory: [[65536, 1500, 4194304, 32]],
  disk: [[262144, 3000, 2097152, 32]],
  cpu: [[262144, 3000, 16777216, 16]],
  hetero: [
    [65536, 1500, 2097152, 16],
    [196608, 2500, 4194304, 32],
    [524288, 4500, 8388608, 64],
  ],
  skewed: [
    [393216, 3500, 2097152, 64],
    [196608, 2500, 4194304, 32],
    [98304, 2000, 16777216, 16],
  ],
} as const satisfies Record<string, readonly Shape[]>

/** Kinds of clusters: all nodes alike, of three sizes, or of three shapes that conflict. */
export type ClusterKind = keyof typeof SHAPES

/** The VM that is counted in each kind of cluster. */
export const STANDARD_VM_SIZES: Record<ClusterKind, VmSize> = {
  memory: [4096, 51200, 2],
  disk: [8192, 102400, 2],
  cpu: [4096, 51200, 4],
  hetero: [8192, 81920, 4],
  skewed: [8192, 122880, 4],
}

const FLAVOURS: readonly (readonly [...VmSize, weight: number])[] = [
  [2048, 20480, 1, 30],
  [4096, 40960, 2, 30],
  [8192, 81920, 4, 20],
  [16384, 163840, 4, 12],
  [32768, 327680, 8, 8],
]

/** The mulberry32 generator. */
function createRandom(seed: number): () => number {
  let state = seed >>> 0

  return () => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
}

export interface ClusterOptions {
  readonly kind: ClusterKind
  readonly count: number
  readonly seed?: number
  /** Share of all memory that randomly placed VMs already use. Default: 0. */
  readonly filled?: number
  /** Number of racks that fail as a unit; without it, nodes fail individually. */
  readonly racks?: number
}

/** A cluster of `count` nodes with one pool each. */
export function createCluster(options: ClusterOptions): Fleet {
  const { count, filled = 0, kind, racks, seed = 1 } = options
  const shapes: readonly Shape[] = SHAPES[kind]

  // Three shapes are mixed 2:2:1. A kind with a single shape uses it for every node.
  const shapeOf = (row: number) => shapes[row % 5 < 2 ? 0 : row % 5 < 4 ? 1 : 2] ?? shapes[0]!
  const rows = Array.from({ length: count }, (_, row) => row)
  const fleet = createFleet({
    nodes: rows.map((row) => {
      const [memory, system, , cores] = shapeOf(row)
      return {
        name: `h${row}`,
        labels: { rack: `r${row % (racks ?? count)}` },
        capacity: { memory: (memory - system - 1) * MIB, cpu: CPU_RATIO * cores * 1000 },
      }
    }),
    pools: rows.map((node) => ({
      name: `p${node}`,
      node,
      capacityBytes: (shapeOf(node)[2] - 1) * MIB,
    })),
    failoverColumns: ['memory'],
    lossLabel: racks === undefined ? '' : 'rack',
  })

  const memory = rows.reduce((sum, row) => sum + shapeOf(row)[0], 0)
  placeRandomVms(fleet, createRandom(seed * 1000003 + count), filled * memory * MIB)
  return fleet
}

/** Places VMs of mixed sizes on random node pairs until they use `bytes` of memory. */
function placeRandomVms(fleet: Fleet, random: () => number, bytes: number): void {
  const [memory, cpu] = fleet.columns
  const { byNode: reserve } = memory!.reserve!
  let usedBytes = 0
  while (usedBytes < bytes) {
    const request = replicatedVmRequest(randomVmSize(random), `old-${fleet.vms.size}`)
    const node = Math.floor(random() * fleet.nodeCount)
    const failoverNode = Math.floor(random() * fleet.nodeCount)
    const memoryBytes = request.amounts[0]!.amount
    const cpuMillis = request.amounts[1]!.amount
    const { name, sizeBytes } = request.volumes[0]!
    const failoverLoad =
      memory!.reserve!.inbound(failoverNode, fleet.lossDomains[node]!) + memoryBytes

    // Each node has one pool, with the same index as the node.
    const pools = [node, failoverNode]
    const fits =
      fleet.lossDomains[node] !== fleet.lossDomains[failoverNode] &&
      memory!.used[node]! + reserve[node]! + memoryBytes <= memory!.capacity[node]! &&
      memory!.used[failoverNode]! + Math.max(reserve[failoverNode]!, failoverLoad) <=
        memory!.capacity[failoverNode]! &&
      cpu!.used[node]! + cpuMillis <= cpu!.capacity[node]! &&
      pools.every((pool) => fleet.poolProvisioned[pool]! + sizeBytes <= fleet.poolCapacity[pool]!)
    if (!fits) continue

    fleet.putVolume({ name, sizeBytes, pools, pinned: false })
    fleet.putVm({ ...request, node, failoverNode, volumes: [name], pinned: false })
    usedBytes += memoryBytes
  }
}

function randomVmSize(random: () => number): VmSize {
  let left = random() * FLAVOURS.reduce((sum, flavour) => sum + flavour[3], 0)
  for (const [memory, disk, cores, weight] of FLAVOURS) {
    left -= weight
    if (left < 0) return [memory, disk, cores]
  }

  return [32768, 327680, 8]
}

/** A VM of this size with a disk of two replicas: on its own node and on its failover node. */
export function replicatedVmRequest([memory, disk, cores]: VmSize, name = 'new'): VmRequest {
  const sizeBytes = disk * MIB
  return {
    name,
    amounts: [
      { column: 0, amount: memory * MIB },
      { column: 1, amount: cores * 1000 },
    ],
    nodes: undefined,
    volumes: [
      {
        name: `${name}-disk`,
        sizeBytes,
        replicas: 2,
        pools: undefined,
        spread: [],
        preference: undefined,
      },
    ],
    attached: [],
    locality: 'Required',
    failoverMode: 'Replica',
    numa: undefined,
    preference: undefined,
    seed: 1,
  }
}
