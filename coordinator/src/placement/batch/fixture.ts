/**
 * Test fixture: small random clusters and placement requests, and an independent check of all
 * placement rules.
 */

import { applyChoice, createChooser } from '../choose/index.ts'
import {
  createFleet,
  type DomainRule,
  type Fleet,
  type NodeInput,
  type PlacementChoice,
  type VmRequest,
  type VolumeRequest,
} from '../fleet/index.ts'
import { createSeededRandom } from '../seeded-random.ts'

/** A seeded random generator. */
export interface TestRandom {
  /** A whole number from 0 to below `end`. */
  below(end: number): number
  /** True with a probability of `share` percent. */
  percent(share: number): boolean
  of<Value>(values: readonly Value[]): Value
}

export function createTestRandom(seed: number): TestRandom {
  const random = createSeededRandom(seed).next
  const below = (end: number) => Math.floor(random() * end)
  return {
    below,
    percent: (share) => below(100) < share,
    of: (values) => values[below(values.length)]!,
  }
}

/** A fleet of a few nodes, racks and pools, with up to two VMs already placed. */
export function randomFleet(random: TestRandom, maxNodes: number, maxUnits: number): Fleet {
  const racks = random.below(2) === 0 ? '' : 'rack'
  const nodes = Array.from(
    { length: 2 + random.below(maxNodes - 1) },
    (_, row): NodeInput => ({
      name: `h${row}`,
      labels: random.percent(95) ? { rack: `r${random.below(4)}`, row: `w${random.below(2)}` } : {},
      capacity: { memory: 1 + random.below(maxUnits), cpu: 2 + random.below(maxUnits), slots: 4 },
    }),
  )

  const pools = nodes.flatMap((_, node) =>
    Array.from({ length: random.of([1, 1, 1, 2, 0]) }, (_, row) => ({
      name: `p${node}-${row}`,
      node,
      capacityBytes: 1 + random.below(maxUnits),
    })),
  )

  const fleet = createFleet({
    nodes,
    pools,
    columns: ['slots'],
    failoverColumns: random.percent(80) ? ['memory'] : [],
    lossLabel: racks,
  })

  const chooser = createChooser(fleet)
  for (let count = random.below(3); count > 0; count--) {
    const request = randomRequest(random, fleet, `old-${count}`)
    const choice = chooser.choose(request)
    if (choice) applyChoice(fleet, request, choice)
  }

  return fleet
}

/** A VM with one volume, whose two replicas are on the VM's node and its failover node. */
export function randomPair(random: TestRandom, fleet: Fleet, name: string): VmRequest {
  const request = randomRequest(random, fleet, name)
  const volume = { ...randomVolume(random, fleet, `${name}-data`), replicas: 2 }
  return { ...request, volumes: [volume], locality: 'Required', failoverMode: 'Replica' }
}

export function randomRequest(random: TestRandom, fleet: Fleet, name: string): VmRequest {
  const volumes = Array.from({ length: random.of([0, 1, 1, 1, 2]) }, (_, row) =>
    randomVolume(random, fleet, `${name}-${row}`),
  )

  const amounts = [
    { column: 0, amount: 1 + random.below(2) },
    { column: 1, amount: 1 },
  ]
  if (random.percent(20)) amounts.push({ column: 2, amount: 1 })
  return {
    name,
    amounts,
    nodes: random.percent(20) ? mask(random, fleet.nodeCount) : undefined,
    volumes,
    attached: [],
    locality: random.of(['Required', 'Required', 'Preferred', 'Ignored']),
    failoverMode: random.of(['None', 'Replica', 'Replica', 'Any']),
    numa: undefined,
    preference: undefined,
    seed: random.below(1000),
  }
}

function randomVolume(random: TestRandom, fleet: Fleet, name: string): VolumeRequest {
  const rule = (): DomainRule => ({
    domains: fleet.domainsOf(random.of(['rack', 'row', ''])),
    mode: random.of(['Different', 'PreferDifferent', 'Same']),
    maximumPerDomain: 1 + random.below(2),
  })

  return {
    name,
    sizeBytes: 1 + random.below(2),
    replicas: 1 + random.below(3),
    pools: random.percent(15) ? mask(random, fleet.poolCount) : undefined,
    spread: random.percent(30) ? [rule()] : [],
    preference: undefined,
  }
}

function mask(random: TestRandom, length: number): Uint8Array {
  return Uint8Array.from({ length }, () => Number(random.percent(70)))
}

/** Copies a request, with unique names for the VM and its volumes. */
export function copyRequest(request: VmRequest, index: number): VmRequest {
  const name = `copy-${index}`
  const volumes = request.volumes.map((volume, row) => ({ ...volume, name: `${name}-${row}` }))
  return { ...request, name, volumes }
}

export interface PlacedRequest {
  readonly request: VmRequest
  readonly choice: PlacementChoice
}

/** Describes the rules that would be violated if these placements were added to the fleet. */
export function brokenRules(fleet: Fleet, placed: readonly PlacedRequest[]): string[] {
  return [
    ...placed.flatMap(({ choice, request }) => brokenByRequest(fleet, request, choice)),
    ...overfullNodes(fleet, placed),
    ...overfullPools(fleet, placed),
  ]
}

function brokenByRequest(fleet: Fleet, request: VmRequest, choice: PlacementChoice): string[] {
  const { node, pools, failoverNode } = choice
  const { attached, nodes, locality, name, volumes } = request
  const broken: string[] = []

  const must = (holds: boolean, rule: string) => {
    if (!holds) broken.push(`${name}: ${rule}`)
  }

  must(nodes?.[node] !== 0, 'host is masked')
  must(failoverNode >= 0 === (request.failoverMode !== 'None'), 'standby as asked')

  const replicas = pools.map((rows) => rows.map((pool) => fleet.poolNode[pool]!))
  if (failoverNode >= 0) {
    must(nodes?.[failoverNode] !== 0, 'standby is masked')
    must(
      fleet.lossDomains[node] !== fleet.lossDomains[failoverNode],
      'standby is lost with the host',
    )

    if (request.failoverMode === 'Replica') {
      must(
        [...replicas, ...attached].every((rows) => rows.includes(failoverNode)),
        'data on standby',
      )
    }
  }

  if (locality === 'Required') {
    must(
      [...replicas, ...attached].every((rows) => rows.includes(node)),
      'data on host',
    )
  }

  must(pools.length === volumes.length, 'a place for every volume')

  for (const [row, volume] of volumes.entries()) {
    must(pools[row]!.length === volume.replicas, 'number of replicas')
    must(new Set(replicas[row]).size === volume.replicas, 'replicas on hosts of their own')
    must(
      pools[row]!.every((pool) => volume.pools?.[pool] !== 0),
      'pool is masked',
    )

    for (const { domains, maximumPerDomain, mode } of volume.spread) {
      if (mode === 'PreferDifferent' || volume.replicas < 2) continue

      const replicaDomains = replicas[row]!.map((replica) => domains[replica]!)
      const maxInOneDomain = Math.max(
        ...replicaDomains.map(
          (domain) => replicaDomains.filter((other) => other === domain).length,
        ),
      )

      must(!replicaDomains.includes(-1), 'replica in an unknown domain')
      must(
        mode === 'Same'
          ? maxInOneDomain === replicaDomains.length
          : maxInOneDomain <= maximumPerDomain,
        mode,
      )
    }
  }

  return broken
}

/** Finds the nodes that are over capacity, recomputing usage and reserves from the VMs. */
function overfullNodes(fleet: Fleet, placed: readonly PlacedRequest[]): string[] {
  const vms = [
    ...fleet.vms.values(),
    ...placed.map(({ choice, request }) => ({ ...choice, amounts: request.amounts })),
  ]

  return fleet.columns.flatMap(({ capacity, name, reserve }, column) =>
    fleet.nodes.flatMap((_, node) => {
      let used = 0
      const failoverLoad = new Map<number, number>()
      for (const vm of vms) {
        const wanted = vm.amounts.find((amount) => amount.column === column)?.amount ?? 0
        if (vm.node === node) used += wanted
        if (vm.failoverNode !== node || !reserve) continue

        const domain = fleet.lossDomains[vm.node]!
        failoverLoad.set(domain, (failoverLoad.get(domain) ?? 0) + wanted)
      }

      const needed = used + Math.max(0, ...failoverLoad.values())
      return needed > capacity[node]! ? [`host ${node}: ${name} ${needed}`] : []
    }),
  )
}

function overfullPools(fleet: Fleet, placed: readonly PlacedRequest[]): string[] {
  const provisioned = new Float64Array(fleet.poolCount)
  for (const { pools, sizeBytes } of fleet.volumes.values()) {
    for (const pool of pools) provisioned[pool]! += sizeBytes
  }

  for (const { choice, request } of placed) {
    for (const [row, pools] of choice.pools.entries()) {
      for (const pool of pools) provisioned[pool]! += request.volumes[row]!.sizeBytes
    }
  }

  return fleet.pools.flatMap((_, pool) =>
    provisioned[pool]! > fleet.poolCapacity[pool]! ? [`pool ${pool}: ${provisioned[pool]}`] : [],
  )
}

/** Every placement that the request's own rules allow, ignoring capacity. */
export function allowedPlacements(fleet: Fleet, request: VmRequest): PlacementChoice[] {
  const rows = [...fleet.nodes.keys()]
  const failoverNodes = request.failoverMode === 'None' ? [-1] : rows
  let sets: number[][][] = [[]]
  for (const { replicas } of request.volumes) {
    const found = subsets([...fleet.pools.keys()], replicas)
    sets = sets.flatMap((before) => found.map((pools) => [...before, pools]))
  }

  return rows
    .flatMap((node) =>
      failoverNodes.flatMap((failoverNode) =>
        sets.map((pools) => ({ node, failoverNode, pools, cost: 0 })),
      ),
    )
    .filter((choice) => brokenByRequest(fleet, request, choice).length === 0)
}

function subsets(values: readonly number[], size: number): number[][] {
  if (size === 0) return [[]]
  return values.flatMap((value, index) =>
    subsets(values.slice(index + 1), size - 1).map((rest) => [value, ...rest]),
  )
}

/** The maximum copies that fit, by exhaustive search; undefined if the budget runs out. */
export function bruteForceMaximum(
  fleet: Fleet,
  request: VmRequest,
  budget: number,
): number | undefined {
  const places = allowedPlacements(fleet, request)
  const placed: PlacedRequest[] = []
  let maxCopies = 0
  let stepsLeft = budget

  // The copies are identical, so placements are tried in one order only.
  function search(first: number): void {
    maxCopies = Math.max(maxCopies, placed.length)

    for (let next = first; next < places.length && stepsLeft > 0; next++) {
      stepsLeft--
      placed.push({ request, choice: places[next]! })
      if (brokenRules(fleet, placed).length === 0) search(next)

      placed.pop()
    }
  }

  search(0)
  return stepsLeft > 0 ? maxCopies : undefined
}
