import { expect, it } from 'vitest'
import { createFleet, type VmRequest } from '../fleet/index.ts'
import { applyChoice, createChooser } from './chooser.ts'
import { createTestRandom } from './fixture.ts'

/** A node in a cluster of mirrored pairs, with the conventional N+1 accounting. */
interface PairNode {
  readonly disk: number
  readonly memory: number
  readonly cpu: number
  usedDisk: number
  usedMemory: number
  usedCpu: number
  /** Memory of the VMs that are mirrored here, by the node they run on. */
  readonly mirrors: Map<number, number>
}

const kept = ({ mirrors }: PairNode) => Math.max(0, ...mirrors.values())

/** Strict inequalities throughout: a node is never used up to the last unit. */
function allowed(
  nodes: readonly PairNode[],
  [primary, mirror]: readonly [number, number],
  { cpu, disk, memory }: { memory: number; disk: number; cpu: number },
): boolean {
  const p = nodes[primary]!
  const s = nodes[mirror]!
  const left = p.memory - p.usedMemory - memory
  const after = Math.max(kept(s), (s.mirrors.get(primary) ?? 0) + memory)
  return (
    primary !== mirror &&
    left > 0 &&
    left > kept(p) &&
    p.disk - p.usedDisk > disk &&
    s.disk - s.usedDisk > disk &&
    p.usedCpu + cpu <= p.cpu &&
    s.memory - s.usedMemory > after
  )
}

it('a VM with a mirrored disk is placed if and only if a reference N+1 model allows some pair of nodes', () => {
  let placed = 0
  let refused = 0
  for (let seed = 1; seed <= 60; seed++) {
    const chance = createTestRandom(seed)
    const below = (limit: number) => Math.floor(chance() * limit)
    const nodes = Array.from(
      { length: 2 + below(5) },
      (): PairNode => ({
        disk: 20 + below(60),
        memory: 10 + below(30),
        cpu: 10 + below(30),
        usedDisk: 0,
        usedMemory: 0,
        usedCpu: 0,
        mirrors: new Map(),
      }),
    )

    const fleet = createFleet({
      nodes: nodes.map(({ cpu, memory }, row) => ({
        name: `host-${row}`,
        labels: {},
        capacity: { memory: memory - 1, cpu },
      })),
      pools: nodes.map(({ disk }, node) => ({ name: 'data', node, capacityBytes: disk - 1 })),
      failoverColumns: ['memory'],
      lossLabel: '',
    })

    const chooser = createChooser(fleet)
    for (let step = 0; step < 30; step++) {
      const wanted = { memory: 1 + below(8), disk: 1 + below(15), cpu: 1 + below(6) }
      const request = pairRequest(`m${step}`, wanted, below(1000))
      const choice = chooser.choose(request)
      if (!choice) {
        refused++
        const pairs = nodes.flatMap((_, p) => nodes.map((_, s) => [p, s] as const))
        expect(
          pairs.filter((pair) => allowed(nodes, pair, wanted)),
          `seed ${seed}`,
        ).toEqual([])
        continue
      }

      placed++

      const { node, pools, failoverNode } = choice
      expect(allowed(nodes, [node, failoverNode], wanted), `seed ${seed}, ${request.name}`).toBe(
        true,
      )
      expect(pools[0]!.toSorted(), `seed ${seed}`).toEqual([node, failoverNode].toSorted())
      applyChoice(fleet, request, choice)

      const p = nodes[node]!
      const s = nodes[failoverNode]!
      p.usedMemory += wanted.memory
      p.usedCpu += wanted.cpu
      p.usedDisk += wanted.disk
      s.usedDisk += wanted.disk
      s.mirrors.set(node, (s.mirrors.get(node) ?? 0) + wanted.memory)
    }
  }

  expect(placed).toBeGreaterThan(500)
  expect(refused).toBeGreaterThan(300)
})

function pairRequest(
  name: string,
  { cpu, disk, memory }: { memory: number; disk: number; cpu: number },
  seed: number,
): VmRequest {
  return {
    name,
    amounts: [
      { column: 0, amount: memory },
      { column: 1, amount: cpu },
    ],
    nodes: undefined,
    volumes: [
      {
        name: `${name}-disk`,
        sizeBytes: disk,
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
    seed,
  }
}
