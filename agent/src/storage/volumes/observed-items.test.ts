import type { ObservedPool, ObservedReplica } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { createObservedItemStore } from './observed-items.ts'

const GIB = 2 ** 30
const pool = (more: Partial<ObservedPool> = {}): ObservedPool => ({
  uid: 'p1',
  phase: 'Ready',
  message: '',
  totalBytes: 100 * GIB,
  freeBytes: 50 * GIB,
  reflink: true,
  orphans: [],
  ...more,
})

const replica = (more: Partial<ObservedReplica> = {}): ObservedReplica => ({
  volumeUid: 'v1',
  phase: 'Ready',
  message: '',
  devicePath: '/dev/keelson/v1',
  kernelDevice: '/dev/loop1',
  sizeBytes: 10 * GIB,
  allocatedBytes: GIB,
  ...more,
})

const state = (pools: ObservedPool[], replicas: ObservedReplica[] = [], appliedGeneration = 1) => ({
  appliedGeneration,
  pools,
  replicas,
  snapshots: [],
})

describe('the store of observed items', () => {
  const news: [string, Partial<ObservedPool>, boolean][] = [
    ['nothing', {}, false],
    ['a little free space', { freeBytes: 50 * GIB - GIB + 1 }, false],
    ['a hundredth of the pool', { freeBytes: 49 * GIB }, true],
    ['a larger pool', { totalBytes: 101 * GIB }, true],
    ['a message', { message: 'on tmpfs' }, true],
    ['an orphan', { orphans: ['x'] }, true],
  ]

  it.each(news)(
    "reports a pool's status again only if the change is significant (change: %s)",
    (_, more, expected) => {
      const itemStore = createObservedItemStore()
      expect(itemStore.update(state([pool()]))).toBe(true)
      const before = itemStore.pools.get('p1')
      expect(itemStore.update(state([pool(more)]))).toBe(expected)
      expect(itemStore.pools.get('p1') === before).toBe(!expected)
    },
  )

  it("reports a pool's free space again once several small changes add up to a significant change", () => {
    const itemStore = createObservedItemStore()
    itemStore.update(state([pool()]))
    let reports = 0
    for (let used = 0; used < 10 * GIB; used += GIB / 10) {
      if (itemStore.update(state([pool({ freeBytes: 50 * GIB - used })]))) reports++
    }

    expect(reports).toBe(9)
  })

  it.each([
    ['a few blocks written', { allocatedBytes: GIB + 4096 }, false],
    ['a hundredth of the volume written', { allocatedBytes: GIB + GIB / 10 }, true],
    ['a small volume filling up', { sizeBytes: GIB, allocatedBytes: GIB + 2 ** 24 }, true],
    ['a volume that grew', { sizeBytes: 11 * GIB }, true],
    ['another device', { kernelDevice: '/dev/loop2' }, true],
  ])(
    "reports a replica's status again only if the change is significant (change: %s)",
    (_, more, expected) => {
      const itemStore = createObservedItemStore()
      itemStore.update(state([], [replica()]))
      expect(itemStore.update(state([], [replica(more)]))).toBe(expected)
    },
  )

  it('drops items that an update no longer lists, and counts a newly applied desired-state generation as a change', () => {
    const itemStore = createObservedItemStore()
    itemStore.update(state([pool()], [replica()]))
    expect(itemStore.update(state([pool()], []))).toBe(true)
    expect(itemStore.replicas.size).toBe(0)
    expect(itemStore.update(state([pool()], [], 2))).toBe(true)
    expect(itemStore.appliedGeneration).toBe(2)
  })

  it('truncates long messages and orphan lists', () => {
    const itemStore = createObservedItemStore()
    const orphans = Array.from({ length: 1_000 }, (_, index) => `file${index}`)
    itemStore.update(state([pool({ orphans, message: 'x'.repeat(5_000) })]))
    expect(itemStore.pools.get('p1')?.orphans).toHaveLength(51)
    expect(itemStore.pools.get('p1')?.orphans.at(-1)).toBe('and 950 more')
    expect(itemStore.pools.get('p1')?.message).toHaveLength(1_000)
    expect(itemStore.update(state([pool({ orphans, message: 'x'.repeat(5_000) })]))).toBe(false)
  })
})
