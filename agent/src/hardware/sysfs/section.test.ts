import { factsHash } from '@keelson/shared/hardware'
import { SECTION_NAMES } from '@keelson/shared/model'
import { systemClock } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { fixture, tempTree } from '../test-trees.ts'
import { collectInventory } from '../watch.ts'
import { createSysReader } from './reader.ts'
import { collectSection } from './section.ts'

const reader = createSysReader(fixture('no-dmi-vm'))
const options = { reader, clock: systemClock }

describe('a section of the hardware report', () => {
  it('has the same hash for the same collected values, even if it also lists missing values', async () => {
    const facts = { nodes: [] }
    const plain = await collectSection('numa', async () => facts, options)
    const gapped = await collectSection(
      'numa',
      async ({ gap }) => {
        gap('nodes', 'no permission')
        return facts
      },
      options,
    )

    expect(plain.meta).toMatchObject({ status: 'OK', sha256: factsHash(facts) })
    expect(gapped.meta).toMatchObject({ status: 'PARTIAL', sha256: plain.meta.sha256 })
  })

  it('is marked as unavailable, with the reason, if its collector fails', async () => {
    const section = await collectSection(
      'numa',
      async () => {
        throw new Error('boom')
      },
      options,
    )

    expect(section).not.toHaveProperty('facts')
    expect(section.meta).toMatchObject({
      status: 'UNAVAILABLE',
      gaps: [{ path: '', reason: 'collector failed: boom' }],
    })
  })

  it('reports its collection time correctly even if the system clock is changed meanwhile', async () => {
    const clock = createFakeClock()

    const setBack = async () => {
      clock.set(-2 * 3_600_000)
      return { nodes: [] }
    }

    const { meta } = await collectSection('numa', setBack, { reader, clock })
    expect(meta.collectedAt).toBe(clock.now())
    expect(meta.collectMs).toBeGreaterThanOrEqual(0)
    expect(meta.collectMs).toBeLessThan(60_000)
  })

  it('lists only a limited number of missing values', async () => {
    const section = await collectSection(
      'numa',
      async ({ gap }) => {
        for (let index = 0; index < 5000; index++) gap(`nodes[${index}]`, 'gone')
        return { nodes: [] }
      },
      options,
    )

    expect(section.meta.gaps).toHaveLength(201)
    expect(section.meta.gaps.at(-1)?.reason).toBe('4800 further gaps are not listed')
  })

  it('is no longer collected once the report is cancelled', async () => {
    const abort = new AbortController()
    abort.abort(new Error('stopped'))
    await expect(
      collectInventory({ sysroot: '/', clock: systemClock, node: 'n', signal: abort.signal }),
    ).rejects.toThrow('stopped')
  })
})

it('the hardware report of an empty sysfs tree has every section, and no invented values', async () => {
  using tree = tempTree()
  const inventory = await collectInventory({ sysroot: tree.root, clock: systemClock, node: 'n' })
  expect(inventory.sections.map((section) => section.name)).toEqual(SECTION_NAMES)

  for (const { name, meta } of inventory.sections) {
    expect(meta.status, name).not.toBe('OK')
    expect(meta.gaps.length, name).toBeGreaterThan(0)
  }
})

it.each(['r660-2s', 'no-dmi-vm', 'doubtful-ids', 'multipath'])(
  'reading the fixture %s twice gives the same section hashes',
  async (name) => {
    const read = () => collectInventory({ sysroot: fixture(name), clock: systemClock, node: 'n' })
    const hashes = async () => (await read()).sections.map((section) => section.meta.sha256)
    expect(await hashes()).toEqual(await hashes())
  },
)
