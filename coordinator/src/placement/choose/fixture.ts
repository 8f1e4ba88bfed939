/**
 * Test fixture: small seeded random clusters and requests, and a brute-force search to compare the
 * scheduler with.
 */
import {
  createFleet,
  type DomainRule,
  type Fleet,
  type PlacementChoice,
  type VmRequest,
  type VolumeRequest,
} from '../fleet/index.ts'
import { type Costs, costFromSteps } from './cost.ts'

/** Numbers in [0, 1) from a seed. */
export type TestRandom = () => number

/** The same numbers for the same seed. */
export function createTestRandom(seed: number): TestRandom {
  let state = seed >>> 0

  return () => {
    state = (state + 0x9e3779b9) >>> 0
    let mixed = Math.imul(state ^ (state >>> 16), 0x21f0aaad)
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97)
    return ((mixed ^ (mixed >>> 15)) >>> 0) / 2 ** 32
  }
}

const below = (random: TestRandom, limit: number) => Math.floor(random() * limit)
const pick = <T>(random: TestRandom, from: readonly T[]): T => from[below(random, from.length)]!

/** A fleet of a few nodes in racks and zones, some without labels or pools, some with several. */
export function randomFleet(random: TestRandom, maxNodes: number): Fleet {
  const nodeCount = 2 + below(random, maxNodes - 1)
  const racks = 1 + below(random, 4)
  const nodes = Array.from({ length: nodeCount }, (_, row) => ({
    name: `host-${row}`,
    labels: {
      ...(random() < 0.9 && { rack: `r${row % racks}` }),
      ...(random() < 0.9 && { zone: `z${(row % racks) % 2}` }),
    },
    capacity: { memory: 8 + below(random, 40), cpu: 8 + below(random, 30), gpu: below(random, 3) },
  }))

  const pools = nodes.flatMap((_, node) =>
    Array.from({ length: pick(random, [0, 1, 1, 1, 2]) }, (_, index) => ({
      name: `pool-${index}`,
      node,
      capacityBytes: 20 + below(random, 80),
    })),
  )

  return createFleet({
    nodes,
    pools,
    columns: ['gpu'],
    failoverColumns: pick(random, [['memory'], ['memory', 'cpu'], []]),
    lossLabel: pick(random, ['', 'rack']),
  })
}

function randomRule(random: TestRandom, fleet: Fleet): DomainRule {
  return {
    domains: fleet.domainsOf(pick(random, ['rack', 'zone'])),
    mode: pick(random, ['Different', 'Different', 'PreferDifferent', 'Same'] as const),
    maximumPerDomain: pick(random, [1, 1, 2]),
  }
}

function randomMask(random: TestRandom, count: number): Uint8Array | undefined {
  if (random() < 0.7) return undefined
  return Uint8Array.from({ length: count }, () => Number(random() < 0.8))
}

export function randomVolume(random: TestRandom, fleet: Fleet, name: string): VolumeRequest {
  return {
    name,
    sizeBytes: 1 + below(random, 12),
    replicas: 1 + below(random, 3),
    pools: randomMask(random, fleet.poolCount),
    spread: Array.from({ length: pick(random, [0, 1, 1, 2]) }, () => randomRule(random, fleet)),
    preference:
      random() < 0.2 ? Float64Array.from(fleet.nodes, () => below(random, 3) / 4) : undefined,
  }
}

export function randomVm(random: TestRandom, fleet: Fleet, name: string): VmRequest {
  const count = pick(random, [0, 1, 1, 2])
  const rows = Array.from({ length: fleet.nodeCount }, (_, row) => row)
  return {
    name,
    amounts: [
      { column: 0, amount: 1 + below(random, 5) },
      { column: 1, amount: 1 + below(random, 4) },
      ...(random() < 0.2 ? [{ column: 2, amount: 1 }] : []),
    ],
    nodes: randomMask(random, fleet.nodeCount),
    volumes: Array.from({ length: count }, (_, i) => randomVolume(random, fleet, `${name}-${i}`)),
    attached: random() < 0.2 ? [rows.filter(() => random() < 0.6)] : [],
    locality: pick(random, ['Required', 'Required', 'Preferred', 'Ignored'] as const),
    failoverMode: pick(random, ['None', 'Replica', 'Any'] as const),
    numa: undefined,
    preference:
      random() < 0.2 ? Float64Array.from(fleet.nodes, () => below(random, 3) / 4) : undefined,
    seed: below(random, 1_000_000),
  }
}

/** Every choice of pools on distinct nodes for a volume, ignoring the rules. */
function* poolSets(fleet: Fleet, replicas: number, from = 0): Generator<readonly number[]> {
  if (replicas === 0) return yield []

  for (let pool = from; pool < fleet.poolCount; pool++) {
    for (const others of poolSets(fleet, replicas - 1, pool + 1)) {
      if (others.every((other) => fleet.poolNode[other] !== fleet.poolNode[pool])) {
        yield [pool, ...others]
      }
    }
  }
}

/** Describes a rule that the choice violates, if any. Shares no code with the scheduler. */
export function whyChoiceInvalid(
  fleet: Fleet,
  request: VmRequest,
  choice: PlacementChoice,
): string | undefined {
  const { node, pools, failoverNode } = choice
  if (request.nodes?.[node] === 0) return 'the host is masked'

  for (const { amount, column } of request.amounts) {
    const { capacity, reserve, used } = fleet.columns[column]!
    if (used[node]! + amount + (reserve?.byNode[node] ?? 0) > capacity[node]!) {
      return `the host has too little ${column}`
    }
  }

  const replicaNodes = pools.map((rows) => rows.map((pool) => fleet.poolNode[pool]!))
  const dataNodes = [...replicaNodes, ...request.attached]
  if (request.locality === 'Required' && dataNodes.some((rows) => !rows.includes(node))) {
    return 'a volume is far'
  }

  return (
    brokenPools(fleet, request, pools) ??
    brokenFailoverNode(fleet, request, node, failoverNode, dataNodes)
  )
}

function brokenPools(
  fleet: Fleet,
  request: Pick<VmRequest, 'volumes'>,
  pools: readonly (readonly number[])[],
): string | undefined {
  const provisioned = fleet.poolProvisioned.slice()
  for (const [index, volume] of request.volumes.entries()) {
    const rows = pools[index]!
    const nodes = rows.map((pool) => fleet.poolNode[pool]!)
    if (rows.length !== volume.replicas) return 'replicas are missing'
    if (new Set(nodes).size !== nodes.length) return 'two replicas on a host'

    for (const pool of rows) {
      if (volume.pools?.[pool] === 0) return 'a pool is masked'

      provisioned[pool]! += volume.sizeBytes
    }

    for (const rule of rows.length > 1 ? volume.spread : []) {
      const domains = nodes.map((node) => rule.domains[node]!)
      const maxInOneDomain = Math.max(
        ...domains.map((domain) => domains.filter((other) => other === domain).length),
      )
      if (rule.mode === 'PreferDifferent') continue
      if (domains.includes(-1)) return 'a domain is unknown'
      if (rule.mode === 'Same' && new Set(domains).size > 1) return 'domains differ'

      if (rule.mode === 'Different' && maxInOneDomain > rule.maximumPerDomain) {
        return 'a domain is too full'
      }
    }
  }

  if (pools.flat().some((pool) => provisioned[pool]! > fleet.poolCapacity[pool]!)) {
    return 'a pool is overfull'
  }

  return undefined
}

function brokenFailoverNode(
  fleet: Fleet,
  request: VmRequest,
  node: number,
  failoverNode: number,
  dataNodes: readonly (readonly number[])[],
): string | undefined {
  if (request.failoverMode === 'None') {
    return failoverNode === -1 ? undefined : 'a standby nobody wants'
  }

  if (failoverNode < 0) return 'no standby'

  if (fleet.lossDomains[node] === fleet.lossDomains[failoverNode]) {
    return 'host and standby die together'
  }

  if (request.nodes?.[failoverNode] === 0) return 'the standby is masked'

  if (
    request.failoverMode === 'Replica' &&
    dataNodes.some((rows) => !rows.includes(failoverNode))
  ) {
    return 'the standby lacks data'
  }

  for (const { amount, column } of request.amounts) {
    const { capacity, reserve, used } = fleet.columns[column]!
    if (!reserve) continue

    const failoverLoad = reserve.inbound(failoverNode, fleet.lossDomains[node]!) + amount
    if (
      used[failoverNode]! + Math.max(reserve.byNode[failoverNode]!, failoverLoad) >
      capacity[failoverNode]!
    ) {
      return 'the standby has too little room'
    }
  }

  return undefined
}

/** The cost of a choice, summed from the costs of its parts. */
export function totalChoiceCost(
  fleet: Fleet,
  costs: Costs,
  request: VmRequest,
  choice: PlacementChoice,
) {
  const { node, pools, failoverNode } = choice
  let sum = costs.vm(request, node)
  if (failoverNode >= 0) {
    sum += costs.failoverCost(request.amounts, failoverNode, fleet.lossDomains[node]!)
  }

  const replicaNodes = pools.map((rows) => rows.map((pool) => fleet.poolNode[pool]!))
  for (const [index, volume] of request.volumes.entries()) {
    for (const pool of pools[index]!) sum += costs.replica(volume, pool)

    for (const { domains, maximumPerDomain, mode } of volume.replicas > 1 ? volume.spread : []) {
      if (mode !== 'PreferDifferent') continue

      const counts = new Map<number, number>()
      for (const row of replicaNodes[index]!) {
        counts.set(domains[row]!, (counts.get(domains[row]!) ?? 0) + 1)
      }

      for (const [domain, count] of counts) {
        sum += costs.spread * (domain < 0 ? count / 2 : Math.max(0, count - maximumPerDomain))
      }
    }
  }

  if (request.locality === 'Preferred') {
    for (const rows of [...replicaNodes, ...request.attached]) {
      if (!rows.includes(node)) sum += costs.locality
    }
  }

  return costFromSteps(sum)
}

/** The lowest cost of any valid choice, by exhaustive search; Infinity if there is none. */
export function leastCost(fleet: Fleet, costs: Costs, request: VmRequest): number {
  const sets = request.volumes.map((volume) =>
    [...poolSets(fleet, volume.replicas)].filter(
      (set) => brokenPools(fleet, { volumes: [volume] }, [set]) === undefined,
    ),
  )

  const failoverNodes = request.failoverMode === 'None' ? [-1] : [...fleet.nodes.keys()]
  let least = Infinity
  for (const pools of product(sets)) {
    for (let node = 0; node < fleet.nodeCount; node++) {
      for (const failoverNode of failoverNodes) {
        const choice = { node, failoverNode, pools, cost: 0 }
        if (whyChoiceInvalid(fleet, request, choice) !== undefined) continue

        least = Math.min(least, totalChoiceCost(fleet, costs, request, choice))
      }
    }
  }

  return least
}

function* product(
  sets: readonly (readonly (readonly number[])[])[],
): Generator<readonly (readonly number[])[]> {
  if (sets.length === 0) return yield []

  for (const first of sets[0]!) {
    for (const rest of product(sets.slice(1))) yield [first, ...rest]
  }
}
