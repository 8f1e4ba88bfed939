import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { createFailoverReserve } from './failover-reserve.ts'

const NODES = 4
const entry = fc.record({
  node: fc.nat(NODES - 1),
  domain: fc.nat(3),
  amount: fc.integer({ min: 1, max: 9 }),
})

it("a node's failover reserve equals its largest load from any one failure domain, as loads are added and removed", async () => {
  await fc.assert(
    fc.property(fc.array(entry), fc.array(fc.nat()), (entries, removals) => {
      const reserve = createFailoverReserve(NODES)
      for (const { amount, domain, node } of entries) reserve.add(node, domain, amount)
      const left = [...entries]
      for (const index of removals) {
        const [gone] = left.length > 0 ? left.splice(index % left.length, 1) : []
        if (gone) reserve.add(gone.node, gone.domain, -gone.amount)
      }

      for (let node = 0; node < NODES; node++) {
        const sums = [0, 1, 2, 3].map((domain) =>
          left
            .filter((one) => one.node === node && one.domain === domain)
            .reduce((sum, { amount }) => sum + amount, 0),
        )

        expect(reserve.byNode[node]).toBe(Math.max(...sums))
        expect(sums.map((_, domain) => reserve.inbound(node, domain))).toEqual(sums)
        expect([...reserve.toNode(node).values()].every((sum) => sum > 0)).toBe(true)
      }

      expect([...reserve.clone().byNode]).toEqual([...reserve.byNode])
    }),
  )
})
