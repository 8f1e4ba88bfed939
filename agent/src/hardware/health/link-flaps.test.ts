import type { HardwareSection, HealthFacts, NicFacts } from '@keelson/shared/model'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createCollector } from '../collector.ts'
import { tempTree } from '../test-trees.ts'

const PASS_MS = 15_000
const HOUR_MS = 3_600_000

/** A host with one port that a test unplugs, and what it reports every 15 s. */
function watching() {
  const tree = tempTree('r660-2s')
  const clock = createFakeClock()
  const collector = createCollector({ sysroot: tree.root, clock })
  const path = '/sys/class/net/eno8303'
  let changes = 2

  const set = (carrier: boolean) => {
    tree.write(`${path}/carrier`, `${Number(carrier)}\n`)
    tree.write(`${path}/operstate`, carrier ? 'up\n' : 'down\n')
    tree.write(`${path}/carrier_changes`, `${++changes}\n`)
  }

  tree.write(`${path}/flags`, '0x1003\n')
  set(true)

  let last: readonly HardwareSection[] = []
  const reports = new Set<string>()
  return {
    clock,
    set,
    /** How many reports differed so far. */
    reports: () => reports.size,
    async pass() {
      await clock.advance(PASS_MS)
      last = await collector.collect(['nics', 'health'])
      reports.add(last.map(({ meta }) => meta.sha256).join())
    },
    link: () => (last[0]!.facts as NicFacts).links.find(({ name }) => name === 'eno8303')!,
    gaps: () => last[0]!.meta.gaps.map(({ path }) => path),
    said() {
      const health = (last[1]!.facts as HealthFacts).links.find(({ id }) => id === 'eno8303')!
      return health.reasons.map(({ message }) => message)
    },
    [Symbol.dispose]: () => tree[Symbol.dispose](),
  }
}

it("a link's lost carrier is reported until the carrier returns or has been lost for over a week", async () => {
  using node = watching()
  await node.pass()
  expect(node.said()).toEqual([])
  node.set(false)
  await node.pass()
  expect(node.said()).toEqual(['it has lost its carrier'])
  expect(node.link()).toMatchObject({ carrier: false, operstate: 'down' })
  node.set(true)
  await node.pass()
  expect(node.said()).toEqual([])
  node.set(false)
  await node.clock.advance(8 * 24 * HOUR_MS)
  await node.pass()
  expect(node.said()).toEqual([])
})

it('a flapping link is reported once, with the number of flaps, until it has been stable for an hour', async () => {
  using node = watching()
  await node.pass()

  for (let losses = 0; losses < 5; losses++) {
    node.set(false)
    await node.pass()
    node.set(true)
    await node.pass()
  }

  await node.pass()
  expect(node.said()).toEqual(['it is flapping: it lost carrier 5 times or more within a day'])
  expect(node.link().carrier).toBeUndefined()
  expect(node.gaps()).toContain('links[eno8303].carrier')

  const before = node.reports()
  for (let losses = 0; losses < 100; losses++) {
    node.set(losses % 3 > 0)
    node.set(losses % 3 === 0)
    await node.pass()
  }

  expect(node.said()).toEqual(['it is flapping: it lost carrier 100 times or more within a day'])

  // 10, 20, 50 and 100 times.
  expect(node.reports() - before).toBe(4)
  await node.clock.advance(HOUR_MS)
  node.set(true)
  await node.pass()
  await node.pass()
  expect(node.said()).toEqual([])
  expect(node.link().carrier).toBe(true)
})
