import { expect, test } from 'vitest'
import { createTestRandom } from './fixture.ts'
import { createLagrangianPrices } from './prices.ts'

test('with unlimited storage, the Lagrangian upper bound is exactly the number of VMs that fit after the worst rack loss', () => {
  for (let seed = 0; seed < 300; seed++) {
    const chance = createTestRandom(seed)
    // Three racks, and a node that is in none of them.
    const groupOf = Int32Array.from([...Array(24).keys()].map((node) => node % 3).concat(3))
    const primaries = groupOf.map((group) => (group === 3 ? 2 : 40 + chance.below(80)))
    const [nodeCount, groupCount] = [groupOf.length, 4]
    const replicas = new Int32Array(nodeCount).fill(2 ** 30)
    const vmSlots = new Int32Array(nodeCount * groupCount).map((_, cell) => {
      const node = Math.floor(cell / groupCount)
      return groupOf[node] === cell % groupCount ? 0 : primaries[node]!
    })

    const problem = { nodeCount, groupCount, groupOf, primaries, replicas, vmSlots }
    const prices = createLagrangianPrices(problem, () => chance.below(1e6) / 1e6)
    prices.findUniformPrice()
    prices.refine(100, 0)

    // Whichever group is lost, the others run all VMs.
    const left = [0, 1, 2, 3].map((lost) =>
      primaries.reduce((sum, most, node) => sum + (groupOf[node] === lost ? 0 : most), 0),
    )

    expect(prices.bound, `seed ${seed}`).toBe(Math.min(...left))
  }
})
