import fc from 'fast-check'
import { expect, it } from 'vitest'
import { createFailoverReserve } from './failover-reserve.ts'

const NODES = 4
const entry = fc.record({
  node: fc.nat(NODES - 1),
  domain: fc.nat(3),
  amount: fc.integer({ min: 1, max: 9 }),
})

it('a host keeps the largest sum that one domain would bring, after any additions and removals', () => {
  fc.assert(
    fc.property(fc.array(entry), fc.array(fc.nat()), (entries, removals) => {
      const book = createFailoverReserve(NODES)
      for (const { amount, domain, node } of entries) book.add(node, domain, amount)
      const left = [...entries]
      for (const index of removals) {
        const [gone] = left.length > 0 ? left.splice(index % left.length, 1) : []
        if (gone) book.add(gone.node, gone.domain, -gone.amount)
      }

      for (let node = 0; node < NODES; node++) {
        const sums = [0, 1, 2, 3].map((domain) =>
          left
            .filter((one) => one.node === node && one.domain === domain)
            .reduce((sum, { amount }) => sum + amount, 0),
        )

        expect(book.reserve[node]).toBe(Math.max(...sums))
        expect(sums.map((_, domain) => book.inbound(node, domain))).toEqual(sums)
        expect([...book.toNode(node).values()].every((sum) => sum > 0)).toBe(true)
        expect(sums.map((_, domain) => book.fromDomain(domain).get(node) ?? 0)).toEqual(sums)
      }

      expect([...book.clone().reserve]).toEqual([...book.reserve])
    }),
  )
})
