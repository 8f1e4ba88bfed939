/**
 * Test fixture: generates random clusters to rebalance, and independently checks their placement
 * rules.
 */

import { createFleet, type Fleet } from '../fleet/index.ts'
import { createSeededRandom } from '../seeded-random.ts'
import type { Objective } from './objective.ts'
import type { MoveRules } from './units.ts'

/** Requires a replica of each volume on both the VM's node and its failover node. */
export const STRICT_RULES: MoveRules = {
  vmNodes: () => undefined,
  volumePools: () => undefined,
  volumeSpread: () => [],
  locality: () => 'Required',
  failoverMode: () => 'Replica',
  dynamic: () => false,
}

/** The shape of a random fleet. */
export interface RandomFleetOptions {
  readonly seed: number
  readonly nodes: number
  readonly vms: number
  /** Nodes per rack; 0 for no racks. */
  readonly rack?: number
  /** Replicas of each volume. */
  readonly replicas?: number
  /** Volumes per VM. */
  readonly volumes?: number
  /** Pins every nth VM and its volumes. */
  readonly pinEvery?: number
}

/** A fleet that satisfies `STRICT_RULES`, with the last fifth of its nodes empty. */
export function randomFleet(shape: RandomFleetOptions): Fleet {
  const { nodes, vms, pinEvery = 0, rack = 0, replicas = 2, seed, volumes = 1 } = shape
  const random = createSeededRandom(seed)
  const fleet = createFleet({
    nodes: Array.from({ length: nodes }, (_, node) => ({
      name: `host-${node}`,
      labels: rack > 0 ? { rack: `r${node % rack}` } : {},
      capacity: { memory: 64 + 64 * random.below(2), cpu: 32_000 },
    })),
    pools: Array.from({ length: nodes }, (_, node) => ({
      name: `pool-${node}`,
      node,
      capacityBytes: 1000,
    })),
    failoverColumns: ['memory'],
    lossLabel: rack > 0 ? 'rack' : '',
  })

  const usable = Math.max(replicas + 1, Math.ceil(nodes * 0.8))
  for (let index = 0, tries = 0; index < vms && tries < 50 * vms; tries++) {
    const pools = [...new Set(Array.from({ length: replicas }, () => random.below(usable)))]
    const failoverNode = pools.find(
      (pool) => fleet.lossDomains[pool] !== fleet.lossDomains[pools[0]!],
    )
    if (pools.length < replicas || failoverNode === undefined) continue

    const size = 2 ** random.below(4)
    const name = `m-${index}`
    const volumeNames = Array.from({ length: volumes }, (_, volume) => `${name}-v${volume}`)
    const pinned = pinEvery > 0 && index % pinEvery === 0
    for (const volume of volumeNames) {
      fleet.putVolume({ name: volume, sizeBytes: size * 8, pools, pinned })
    }

    const amounts = [
      { column: 0, amount: size },
      { column: 1, amount: 1000 * Math.ceil(size / 4) },
    ]

    fleet.putVm({ name, node: pools[0]!, failoverNode, amounts, volumes: volumeNames, pinned })

    if (brokenRules(fleet).length === 0) {
      index++
    } else {
      fleet.removeVm(name)
      for (const volume of volumeNames) fleet.removeVolume(volume)
    }
  }

  return fleet
}

/** Lists violations of `STRICT_RULES` and of capacity, without using the fleet's running totals. */
export function brokenRules(fleet: Fleet): string[] {
  const broken: string[] = []
  const { lossDomains, poolNode } = fleet
  const nodesOf = (volume: string) => fleet.volumes.get(volume)!.pools.map((row) => poolNode[row]!)
  for (const { name, pools } of fleet.volumes.values()) {
    if (new Set(nodesOf(name)).size < pools.length) broken.push(`${name} twice on one host`)
  }

  for (const { node, name, failoverNode, volumes } of fleet.vms.values()) {
    if (!volumes.every((volume) => nodesOf(volume).includes(node))) broken.push(`${name} is remote`)

    if (failoverNode < 0 || !volumes.every((volume) => nodesOf(volume).includes(failoverNode))) {
      broken.push(`${name} has its standby on ${failoverNode}, without its data`)
    } else if (lossDomains[failoverNode] === lossDomains[node]) {
      broken.push(`${name} lost with standby`)
    }
  }

  for (let pool = 0; pool < fleet.poolCount; pool++) {
    let provisioned = 0
    for (const { pools, sizeBytes } of fleet.volumes.values()) {
      if (pools.includes(pool)) provisioned += sizeBytes
    }

    if (provisioned > fleet.poolCapacity[pool]!) broken.push(`pool ${pool} promises ${provisioned}`)
  }

  for (const [column, { capacity, reserve: failoverReserve }] of fleet.columns.entries()) {
    const amountOf = (amounts: readonly { column: number; amount: number }[]) =>
      amounts.reduce((sum, taken) => sum + (taken.column === column ? taken.amount : 0), 0)

    for (let node = 0; node < fleet.nodeCount; node++) {
      let used = 0
      const inbound = new Map<number, number>()
      for (const vm of fleet.vms.values()) {
        if (vm.node === node) used += amountOf(vm.amounts)
        if (vm.failoverNode !== node || !failoverReserve) continue

        const domain = lossDomains[vm.node]!
        inbound.set(domain, (inbound.get(domain) ?? 0) + amountOf(vm.amounts))
      }

      const needed = used + Math.max(0, ...inbound.values())
      if (needed > capacity[node]!) broken.push(`host ${node} needs ${needed} of column ${column}`)
    }
  }

  return broken
}

/** Totals that Ganeti divides by, by node row. */
export interface GanetiTotals {
  /** A node's total memory, including the host system's, in the unit of the memory column. */
  readonly memory: Float64Array
  /** The memory that the host system uses. */
  readonly systemMemory: Float64Array
  readonly storageBytes: Float64Array
  /** Physical cores, in the unit of the cpu column. */
  readonly cpu: Float64Array
  /** Maximum VMs plus failover reservations on a node. */
  readonly places: Float64Array
}

/** The score of Ganeti's balancer, for comparison: it also wants equal counts on every node. */
export function ganetiObjective(totals: GanetiTotals): Objective {
  const memory = { totals: totals.memory }
  return {
    name: 'ganeti',
    terms: [
      {
        measure: { of: 'column', column: 'memory' },
        weight: 1,
        kind: 'sd',
        besides: totals.systemMemory,
        ...memory,
      },
      { measure: { of: 'storage' }, weight: 1, kind: 'sd', totals: totals.storageBytes },
      { measure: { of: 'reserve', column: 'memory' }, weight: 1, kind: 'sd', ...memory },
      { measure: { of: 'column', column: 'cpu' }, weight: 1, kind: 'sd', totals: totals.cpu },
      { measure: { of: 'vms' }, weight: 3, kind: 'sd' },
      { measure: { of: 'places' }, weight: 1, kind: 'sd' },
      { measure: { of: 'places' }, weight: 1, kind: 'sd', totals: totals.places },
      { measure: { of: 'reserve', column: 'memory' }, weight: 0.25, kind: 'sum', ...memory },
    ],
  }
}
