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

/** Draws from a seed. */
export interface TestRandom {
  /** A whole number from 0 to below `end`. */
  below(end: number): number
  /** True so many times in a hundred. */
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

/** A fleet of a few nodes, racks and pools, with a little on it. */
export function randomFleet(chance: TestRandom, mostNodes: number, mostUnits: number): Fleet {
  const racks = chance.below(2) === 0 ? '' : 'rack'
  const nodes = Array.from(
    { length: 2 + chance.below(mostNodes - 1) },
    (_, row): NodeInput => ({
      name: `h${row}`,
      labels: chance.percent(95) ? { rack: `r${chance.below(4)}`, row: `w${chance.below(2)}` } : {},
      capacity: { memory: 1 + chance.below(mostUnits), cpu: 2 + chance.below(mostUnits), slots: 4 },
    }),
  )

  const pools = nodes.flatMap((_, node) =>
    Array.from({ length: chance.of([1, 1, 1, 2, 0]) }, (_, row) => ({
      name: `p${node}-${row}`,
      node,
      capacityBytes: 1 + chance.below(mostUnits),
    })),
  )

  const fleet = createFleet({
    nodes,
    pools,
    columns: ['slots'],
    failoverColumns: chance.percent(80) ? ['memory'] : [],
    lossLabel: racks,
  })

  const chooser = createChooser(fleet)
  for (let count = chance.below(3); count > 0; count--) {
    const request = randomRequest(chance, fleet, `old-${count}`)
    const choice = chooser.choose(request)
    if (choice) applyChoice(fleet, request, choice)
  }

  return fleet
}

/** A pair: one volume with two replicas, on the node and on its standby. */
export function randomPair(chance: TestRandom, fleet: Fleet, name: string): VmRequest {
  const request = randomRequest(chance, fleet, name)
  const volume = { ...randomVolume(chance, fleet, `${name}-data`), replicas: 2 }
  return { ...request, volumes: [volume], locality: 'Required', failoverMode: 'Replica' }
}

export function randomRequest(chance: TestRandom, fleet: Fleet, name: string): VmRequest {
  const volumes = Array.from({ length: chance.of([0, 1, 1, 1, 2]) }, (_, row) =>
    randomVolume(chance, fleet, `${name}-${row}`),
  )

  const amounts = [
    { column: 0, amount: 1 + chance.below(2) },
    { column: 1, amount: 1 },
  ]
  if (chance.percent(20)) amounts.push({ column: 2, amount: 1 })
  return {
    name,
    amounts,
    nodes: chance.percent(20) ? mask(chance, fleet.nodeCount) : undefined,
    volumes,
    attached: [],
    locality: chance.of(['Required', 'Required', 'Preferred', 'Ignored']),
    failoverMode: chance.of(['None', 'Replica', 'Replica', 'Any']),
    numa: undefined,
    preference: undefined,
    seed: chance.below(1000),
  }
}

function randomVolume(chance: TestRandom, fleet: Fleet, name: string): VolumeRequest {
  const rule = (): DomainRule => ({
    domains: fleet.domainsOf(chance.of(['rack', 'row', ''])),
    mode: chance.of(['Different', 'PreferDifferent', 'Same']),
    maximumPerDomain: 1 + chance.below(2),
  })

  return {
    name,
    sizeBytes: 1 + chance.below(2),
    replicas: 1 + chance.below(3),
    pools: chance.percent(15) ? mask(chance, fleet.poolCount) : undefined,
    spread: chance.percent(30) ? [rule()] : [],
    preference: undefined,
  }
}

function mask(chance: TestRandom, length: number): Uint8Array {
  return Uint8Array.from({ length }, () => Number(chance.percent(70)))
}

/** A request under a name of its own. */
export function copyRequest(request: VmRequest, index: number): VmRequest {
  const name = `copy-${index}`
  const volumes = request.volumes.map((volume, row) => ({ ...volume, name: `${name}-${row}` }))
  return { ...request, name, volumes }
}

/** One request with its place. */
export interface PlacedRequest {
  readonly request: VmRequest
  readonly choice: PlacementChoice
}

/** Rules that are broken when these stand on the fleet besides what stands there, in words. */
export function brokenRules(fleet: Fleet, placed: readonly PlacedRequest[]): string[] {
  return [
    ...placed.flatMap(({ choice, request }) => brokenByOne(fleet, request, choice)),
    ...overfullNodes(fleet, placed),
    ...overfullPools(fleet, placed),
  ]
}

function brokenByOne(fleet: Fleet, request: VmRequest, choice: PlacementChoice): string[] {
  const { node, pools, failoverNode } = choice
  const { attached, nodes, locality, name, volumes } = request
  const broken: string[] = []

  const must = (kept: boolean, rule: string) => {
    if (!kept) broken.push(`${name}: ${rule}`)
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

      const found = replicas[row]!.map((replica) => domains[replica]!)
      const alike = Math.max(...found.map((one) => found.filter((two) => two === one).length))
      must(!found.includes(-1), 'replica in an unknown domain')
      must(mode === 'Same' ? alike === found.length : alike <= maximumPerDomain, mode)
    }
  }

  return broken
}

/** Recounts everything from the VMs. */
function overfullNodes(fleet: Fleet, placed: readonly PlacedRequest[]): string[] {
  const vms = [
    ...fleet.vms.values(),
    ...placed.map(({ choice, request }) => ({ ...choice, amounts: request.amounts })),
  ]

  return fleet.columns.flatMap(({ capacity, name, reserve }, column) =>
    fleet.nodes.flatMap((_, node) => {
      let used = 0
      const brought = new Map<number, number>()
      for (const vm of vms) {
        const wanted = vm.amounts.find((amount) => amount.column === column)?.amount ?? 0
        if (vm.node === node) used += wanted
        if (vm.failoverNode !== node || !reserve) continue

        const domain = fleet.lossDomains[vm.node]!
        brought.set(domain, (brought.get(domain) ?? 0) + wanted)
      }

      const needed = used + Math.max(0, ...brought.values())
      return needed > capacity[node]! ? [`host ${node}: ${name} ${needed}`] : []
    }),
  )
}

function overfullPools(fleet: Fleet, placed: readonly PlacedRequest[]): string[] {
  const promised = new Float64Array(fleet.poolCount)
  for (const { pools, sizeBytes } of fleet.volumes.values()) {
    for (const pool of pools) promised[pool]! += sizeBytes
  }

  for (const { choice, request } of placed) {
    for (const [row, pools] of choice.pools.entries()) {
      for (const pool of pools) promised[pool]! += request.volumes[row]!.sizeBytes
    }
  }

  return fleet.pools.flatMap((_, pool) =>
    promised[pool]! > fleet.poolCapacity[pool]! ? [`pool ${pool}: ${promised[pool]}`] : [],
  )
}

/** Every place a request could have, by its own rules. */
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
    .filter((choice) => brokenByOne(fleet, request, choice).length === 0)
}

function subsets(values: readonly number[], size: number): number[][] {
  if (size === 0) return [[]]
  return values.flatMap((value, index) =>
    subsets(values.slice(index + 1), size - 1).map((rest) => [value, ...rest]),
  )
}

/** The most copies that fit, by trying everything; undefined if that takes too long. */
export function bruteForceMaximum(
  fleet: Fleet,
  request: VmRequest,
  budget: number,
): number | undefined {
  const places = allowedPlacements(fleet, request)
  const placed: PlacedRequest[] = []
  let most = 0
  let left = budget

  // Copies are alike, so places are tried in one order only.
  function search(first: number): void {
    most = Math.max(most, placed.length)

    for (let next = first; next < places.length && left > 0; next++) {
      left--
      placed.push({ request, choice: places[next]! })
      if (brokenRules(fleet, placed).length === 0) search(next)

      placed.pop()
    }
  }

  search(0)
  return left > 0 ? most : undefined
}
