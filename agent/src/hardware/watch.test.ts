import { rmSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { factsHash } from '@keelson/shared/hardware'
import {
  type HardwareSection,
  NO_METRICS,
  SECTION_NAMES,
  type SectionName,
  type SectionStatus,
} from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import type { Collector } from './collector.ts'
import { tempTree } from './test-trees.ts'
import { startInventory } from './watch.ts'

/** A collector whose sections the test writes. */
function scripted() {
  const versions = new Map<SectionName, number>()
  const gaps = new Map<SectionName, string>()
  const asked: SectionName[][] = []
  let hang: Promise<void> | undefined
  let toolCalls = 0

  const section = (name: SectionName): HardwareSection => {
    const facts = { version: versions.get(name) ?? 1 }
    const reason = gaps.get(name)
    const meta = {
      name,
      sha256: factsHash(facts),
      collectMs: asked.length,
      status: (reason === undefined ? 'OK' : 'PARTIAL') as SectionStatus,
      gaps: reason === undefined ? [] : [{ path: 'x', reason }],
      collectedAt: asked.length,
    }

    return { name, meta, facts } as unknown as HardwareSection
  }

  const collector: Collector = {
    async collect(names, signal) {
      asked.push([...names])
      await hang
      signal?.throwIfAborted()
      return names.map(section)
    },
    probes: [
      {
        name: 'tool',
        periodMs: 600_000,
        tells: ['nics', 'bmc'],
        async ask() {
          toolCalls++
        },
      },
    ],
    readings: (node) => ({ node, collectedAt: 0, ...NO_METRICS }),
  }

  return {
    collector,
    asked,
    change: (name: SectionName) => versions.set(name, (versions.get(name) ?? 1) + 1),
    gap: (name: SectionName, reason: string) => gaps.set(name, reason),
    hangUntil(promise: Promise<void>) {
      hang = promise
    },
    toolCalls: () => toolCalls,
  }
}

async function watching(sysroot = '/nowhere') {
  const clock = createFakeClock()
  const script = scripted()
  const changes: SectionName[][] = []
  const statuses: SectionStatus[] = []
  const watch = startInventory({
    sysroot,
    clock,
    rng: seededRng(1),
    node: 'n1',
    cadence: { fastMs: 15_000, slowMs: 600_000, patienceMs: 30_000 },
    collector: script.collector,
    onChange: (sections) => {
      changes.push(sections.map((each) => each.name))
      statuses.push(...sections.map((each) => each.meta.status))
    },
  })

  await clock.settle()
  return { clock, script, changes, statuses, watch }
}

it('the hardware watcher reports all sections at first, and then nothing until the hardware changes', async () => {
  const { clock, changes, watch } = await watching()
  expect(changes).toEqual([[...SECTION_NAMES]])
  expect(watch.current()?.sections).toHaveLength(SECTION_NAMES.length)
  await clock.advance(3_600_000)
  expect(changes).toHaveLength(1)
  expect(watch.status().passes).toBeGreaterThan(200)
  await watch.stop()
})

it('the hardware watcher reads fast-changing sections often, but reads other sections and runs tools rarely', async () => {
  const { clock, script, watch } = await watching()
  script.asked.length = 0
  await clock.advance(590_000)
  expect(new Set(script.asked.map(String))).toEqual(new Set(['disks,nics,os,health']))
  expect(script.toolCalls()).toBe(1)
  await clock.advance(20_000)
  expect(script.asked.map(String)).toContain(String(SECTION_NAMES))
  expect(script.toolCalls()).toBe(2)
  script.asked.length = 0
  clock.set(-2 * 3_600_000)
  await clock.advance(620_000)
  expect(script.asked.map(String)).toContain(String(SECTION_NAMES))
  await watch.stop()
})

it('the hardware watcher reports a section again only if its values or its list of missing values changed', async () => {
  const { clock, script, changes, watch } = await watching()
  script.change('disks')
  await clock.advance(15_000)
  script.gap('nics', 'no permission')
  await clock.advance(15_000)
  expect(changes.slice(1)).toEqual([['disks'], ['nics']])
  await watch.stop()
})

it('the hardware watcher reads all sections immediately on request', async () => {
  const { clock, script, changes, watch } = await watching()
  script.change('cpu')
  watch.trigger()
  await clock.advance(1)
  expect(changes.slice(1)).toEqual([['cpu']])
  await watch.stop()
})

it('the hardware watcher rescans soon after a physical disk is added or removed, but ignores volume devices', async () => {
  using tree = tempTree()
  tree.write('/dev/sda', '')

  const { clock, script, watch } = await watching(tree.root)
  script.asked.length = 0
  tree.write('/dev/dm-7', '')
  rmSync(`${tree.root}/dev/sda`)

  // The kernel tells in its own time. Fewer rounds than seconds to the next periodic pass.
  for (let round = 0; round < 10 && script.asked.length === 0; round++) {
    await delay(20 * 2 ** round)
    await clock.advance(1_000)
  }

  expect(script.asked).toHaveLength(1)
  await watch.stop()
})

it('the hardware watcher marks its data as stale while a scan hangs, and as fresh afterward', async () => {
  const { clock, script, changes, statuses, watch } = await watching()
  const { promise, resolve } = Promise.withResolvers<void>()
  script.hangUntil(promise)
  await clock.advance(15_000 + 30_000)
  expect(changes.slice(1)).toEqual([['disks', 'nics', 'os', 'health']])
  expect(statuses.slice(SECTION_NAMES.length)).toEqual(['STALE', 'STALE', 'STALE', 'STALE'])

  const disks = watch.current()?.sections.find((each) => each.name === 'disks')
  expect(disks?.meta.gaps[0]?.reason).toBe('reading it again has taken more than 30000 ms')
  expect(disks).toHaveProperty('facts')
  resolve()
  await clock.settle()
  expect(statuses.slice(SECTION_NAMES.length + 4)).toEqual(['OK', 'OK', 'OK', 'OK'])
  await watch.stop()
})

it('the hardware watcher can be stopped during a scan', async () => {
  const { clock, script, changes, watch } = await watching()
  const { promise, resolve } = Promise.withResolvers<void>()
  script.hangUntil(promise)
  await clock.advance(15_000)

  const stopped = watch.stop()
  resolve()
  await stopped
  expect(changes).toHaveLength(1)
})
