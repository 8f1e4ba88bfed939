import { KeelsonError } from '@keelson/shared/errors'
import type { DesiredDiskTask } from '@keelson/shared/model'
import { createFakeClock, type FakeClock } from '@keelson/shared/testing'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  createDiskTasks,
  type DiskTaskRecord,
  type DiskTools,
  NO_DISK_TOOLS,
} from './disk-tasks.ts'

const silent = { info() {}, warn() {} }
const locate: DesiredDiskTask = { id: 't1', diskUid: 'd1', type: 'Locate', until: 60_000 }
const wipe: DesiredDiskTask = { id: 'w1', diskUid: 'd1', type: 'Wipe', until: 60_000 }

/** A node whose task records, LEDs and wipe history survive agent restarts. */
function createNode() {
  const clock = createFakeClock({ now: 0 })
  const taskStore = new Map<string, DiskTaskRecord>()
  const lit = new Set<string>()
  const wiped: string[] = []
  return { clock, taskStore, lit, wiped }
}

type TestNode = ReturnType<typeof createNode>

/** Starts an agent. `fault` runs before and after each of its calls, and may throw or hang. */
function startAgent(node: TestNode, fault: () => Promise<void> = async () => undefined) {
  const { clock, lit, taskStore, wiped } = node

  const done = async <T>(act: () => T): Promise<T> => {
    await fault()
    const result = act()
    await fault()
    return result
  }

  const tools: DiskTools = {
    findLed: (uid) => done(() => `led-${uid}`),
    setLed: (led, isLit) => done(() => void (isLit ? lit.add(led) : lit.delete(led))),
    wipe: (uid) => done(() => void wiped.push(uid)),
    taskStore: {
      list: () => done(() => [...taskStore.values()]),
      read: (id) => done(() => taskStore.get(id)),
      write: (note) => done(() => void taskStore.set(note.id, note)),
      forget: (id) => done(() => void taskStore.delete(id)),
    },
  }

  return createDiskTasks({ tools, clock, log: silent, onChange: () => undefined })
}

const phases = (tasks: ReturnType<typeof startAgent>) =>
  tasks.observed().map(({ id, message, phase }) => `${id} ${phase} ${message}`.trim())

describe('locating a disk', () => {
  it('keeps the LED on until the task expires', async () => {
    const node = createNode()
    const tasks = startAgent(node)
    tasks.offer([locate])
    expect(phases(tasks)).toEqual(['t1 Pending'])
    await node.clock.advance(59_999)
    expect(phases(tasks)).toEqual(['t1 Ready'])
    expect([...node.lit]).toEqual(['led-d1'])
    await node.clock.advance(1)
    expect(phases(tasks)).toEqual(['t1 Absent'])
    expect(node.lit.size + node.taskStore.size).toBe(0)
    tasks.offer([locate])
    await node.clock.settle()
    expect(node.lit.size).toBe(0)
  })

  it('keeps the LED on until the deadline, even if the task leaves the desired state', async () => {
    const node = createNode()
    const tasks = startAgent(node)
    tasks.offer([locate])
    await node.clock.advance(1)
    tasks.offer([])
    await node.clock.advance(1)
    expect(phases(tasks)).toEqual([])
    expect(node.lit.size).toBe(1)
    await node.clock.advance(60_000)
    expect(node.lit.size).toBe(0)
  })

  it('turns the LED off on time after an agent restart, without receiving the task again', async () => {
    const node = createNode()
    const first = startAgent(node)
    first.offer([locate])
    await node.clock.advance(1)
    await first.stop()
    expect(node.lit.size).toBe(1)
    startAgent(node)
    await node.clock.advance(60_000)
    expect(node.lit.size).toBe(0)
  })

  it('turns the LED off at the new deadline when the task is shortened or extended', async () => {
    const node = createNode()
    const tasks = startAgent(node)
    tasks.offer([locate])
    await node.clock.advance(1)
    tasks.offer([{ ...locate, until: 90_000 }])
    await node.clock.advance(70_000)
    expect(phases(tasks)).toEqual(['t1 Ready'])
    tasks.offer([{ ...locate, until: node.clock.now() }])
    await node.clock.advance(1)
    expect(phases(tasks)).toEqual(['t1 Absent'])
    expect(node.lit.size).toBe(0)
  })

  it('keeps the LED on after one task expires if a second task for the same LED has a later deadline', async () => {
    const node = createNode()
    const tasks = startAgent(node)
    tasks.offer([locate, { ...locate, id: 't2', until: 90_000 }])
    await node.clock.advance(60_000)
    expect(phases(tasks)).toEqual(['t1 Absent', 't2 Ready'])
    expect(node.lit.size).toBe(1)
    await node.clock.advance(30_000)
    expect(node.lit.size).toBe(0)
  })

  it('fails with a reason on a node that does not support disk tasks', async () => {
    const { clock } = createNode()
    const tasks = createDiskTasks({
      tools: NO_DISK_TOOLS,
      clock,
      log: silent,
      onChange: () => undefined,
    })

    tasks.offer([locate, wipe])
    await clock.settle()
    expect(phases(tasks)).toEqual([
      't1 Failed this agent does not support disk tasks',
      'w1 Failed this agent does not support disk tasks',
    ])
  })
})

describe('wiping a disk', () => {
  it('runs once, however often the task is resent', async () => {
    const node = createNode()
    const first = startAgent(node)
    first.offer([wipe])
    first.offer([])
    first.offer([wipe])
    await node.clock.settle()
    first.offer([wipe])
    await first.stop()

    const second = startAgent(node)
    second.offer([wipe])
    await node.clock.settle()
    expect(phases(second)).toEqual(['w1 Ready'])
    expect(node.wiped).toEqual(['d1'])
  })

  it('is refused after its deadline, even if the clock is then set back', async () => {
    const node = createNode()
    await node.clock.advance(60_000)

    const tasks = startAgent(node)
    tasks.offer([wipe])
    await node.clock.settle()

    const refusal = ['w1 Failed the disk task expired before it could start']
    expect(phases(tasks)).toEqual(refusal)

    const next = startAgent({ ...node, clock: createFakeClock({ now: 0 }) })
    next.offer([wipe])
    await node.clock.settle()
    expect(phases(next)).toEqual(refusal)
    expect(node.wiped).toEqual([])
  })

  it('never runs twice, whichever call fails and whenever the agent crashes', async () => {
    // A fault is a call that fails, or one that never ends because the process is gone.
    const faults = fc.array(fc.constantFrom('none', 'error', 'death'), { maxLength: 12 })
    await fc.assert(
      fc.asyncProperty(fc.array(faults, { minLength: 1, maxLength: 4 }), async (lives) => {
        const node = createNode()
        for (const life of lives) await live(node, life)
        const last = startAgent(node)
        last.offer([wipe])
        await node.clock.settle()
        expect(node.wiped.length).toBeLessThanOrEqual(1)
        expect(phases(last)[0]).toMatch(/^w1 (Ready|Failed .+)$/)

        // A disk is never reported as wiped unless the wipe has run.
        if (phases(last)[0] === 'w1 Ready') expect(node.wiped).toEqual(['d1'])
      }),
    )
  })
})

/** Runs one agent process until its first crash. */
async function live(
  node: { clock: FakeClock } & TestNode,
  faults: readonly string[],
): Promise<void> {
  const left = [...faults]
  let isDead = false
  const tasks = startAgent(node, async () => {
    const next = left.shift()
    isDead ||= next === 'death'
    if (isDead) await new Promise(() => undefined)
    if (next === 'error') throw new KeelsonError('UNAVAILABLE', 'the disk fails')
  })

  tasks.offer([wipe])
  await node.clock.settle()
}
