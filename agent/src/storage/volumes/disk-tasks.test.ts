import { KeelsonError } from '@keelson/shared/errors'
import type { DesiredDiskTask } from '@keelson/shared/model'
import { createFakeClock, type FakeClock } from '@keelson/shared/testing'
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { createDiskTasks, type DiskTools, NO_DISK_TOOLS, type TaskNote } from './disk-tasks.ts'

const silent = { info() {}, warn() {} }
const locate: DesiredDiskTask = { id: 't1', diskUid: 'd1', type: 'Locate', until: 60_000 }
const wipe: DesiredDiskTask = { id: 'w1', diskUid: 'd1', type: 'Wipe', until: 60_000 }

/** A host: its notes, its LEDs and what was done to its disks outlive its agents. */
function createHost() {
  const clock = createFakeClock({ now: 0 })
  const notes = new Map<string, TaskNote>()
  const lit = new Set<string>()
  const wiped: string[] = []
  return { clock, notes, lit, wiped }
}

type Host = ReturnType<typeof createHost>

/** Starts an agent; `fault` comes before and after whatever it does, and may raise or never end. */
function startAgent(host: Host, fault: () => Promise<void> = async () => undefined) {
  const { clock, lit, notes, wiped } = host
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
    notes: {
      list: () => done(() => [...notes.values()]),
      read: (id) => done(() => notes.get(id)),
      write: (note) => done(() => void notes.set(note.id, note)),
      forget: (id) => done(() => void notes.delete(id)),
    },
  }
  return createDiskTasks({ tools, clock, log: silent, onChange: () => undefined })
}

const phases = (tasks: ReturnType<typeof startAgent>) =>
  tasks.observed().map(({ id, message, phase }) => `${id} ${phase} ${message}`.trim())

describe('locating a disk', () => {
  it('lights its LED until the time is over', async () => {
    const host = createHost()
    const tasks = startAgent(host)
    tasks.offer([locate])
    expect(phases(tasks)).toEqual(['t1 Pending'])
    await host.clock.advance(59_999)
    expect(phases(tasks)).toEqual(['t1 Ready'])
    expect([...host.lit]).toEqual(['led-d1'])
    await host.clock.advance(1)
    expect(phases(tasks)).toEqual(['t1 Absent'])
    expect(host.lit.size + host.notes.size).toBe(0)
    tasks.offer([locate])
    await host.clock.settle()
    expect(host.lit.size).toBe(0)
  })

  it('goes on when the document does not name it any more, and ends at its time', async () => {
    const host = createHost()
    const tasks = startAgent(host)
    tasks.offer([locate])
    await host.clock.advance(1)
    tasks.offer([])
    await host.clock.advance(1)
    expect(phases(tasks)).toEqual([])
    expect(host.lit.size).toBe(1)
    await host.clock.advance(60_000)
    expect(host.lit.size).toBe(0)
  })

  it('ends at its time under the next agent, which nobody tells of it', async () => {
    const host = createHost()
    const first = startAgent(host)
    first.offer([locate])
    await host.clock.advance(1)
    await first.stop()
    expect(host.lit.size).toBe(1)
    startAgent(host)
    await host.clock.advance(60_000)
    expect(host.lit.size).toBe(0)
  })

  it('ends sooner or later when the time of the task is changed', async () => {
    const host = createHost()
    const tasks = startAgent(host)
    tasks.offer([locate])
    await host.clock.advance(1)
    tasks.offer([{ ...locate, until: 90_000 }])
    await host.clock.advance(70_000)
    expect(phases(tasks)).toEqual(['t1 Ready'])
    tasks.offer([{ ...locate, until: host.clock.now() }])
    await host.clock.advance(1)
    expect(phases(tasks)).toEqual(['t1 Absent'])
    expect(host.lit.size).toBe(0)
  })

  it('leaves the LED to another task that wants it lit for longer', async () => {
    const host = createHost()
    const tasks = startAgent(host)
    tasks.offer([locate, { ...locate, id: 't2', until: 90_000 }])
    await host.clock.advance(60_000)
    expect(phases(tasks)).toEqual(['t1 Absent', 't2 Ready'])
    expect(host.lit.size).toBe(1)
    await host.clock.advance(30_000)
    expect(host.lit.size).toBe(0)
  })

  it('says why a host cannot', async () => {
    const { clock } = createHost()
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
  it('is done once, however often it is asked for', async () => {
    const host = createHost()
    const first = startAgent(host)
    first.offer([wipe])
    first.offer([])
    first.offer([wipe])
    await host.clock.settle()
    first.offer([wipe])
    await first.stop()
    const second = startAgent(host)
    second.offer([wipe])
    await host.clock.settle()
    expect(phases(second)).toEqual(['w1 Ready'])
    expect(host.wiped).toEqual(['d1'])
  })

  it('is refused after its time, also when the clock is set back then', async () => {
    const host = createHost()
    await host.clock.advance(60_000)
    const tasks = startAgent(host)
    tasks.offer([wipe])
    await host.clock.settle()
    const refusal = ['w1 Failed the disk task expired before it could start']
    expect(phases(tasks)).toEqual(refusal)
    const next = startAgent({ ...host, clock: createFakeClock({ now: 0 }) })
    next.offer([wipe])
    await host.clock.settle()
    expect(phases(next)).toEqual(refusal)
    expect(host.wiped).toEqual([])
  })

  it('is never done twice, whatever fails and wherever agents die', async () => {
    // A fault is a call that fails, or one that never ends because the process is gone.
    const faults = fc.array(fc.constantFrom('none', 'error', 'death'), { maxLength: 12 })
    await fc.assert(
      fc.asyncProperty(fc.array(faults, { minLength: 1, maxLength: 4 }), async (lives) => {
        const host = createHost()
        for (const life of lives) await live(host, life)
        const last = startAgent(host)
        last.offer([wipe])
        await host.clock.settle()
        expect(host.wiped.length).toBeLessThanOrEqual(1)
        expect(phases(last)[0]).toMatch(/^w1 (Ready|Failed .+)$/)
        // Nobody is told that a disk is empty when nothing was done to it.
        if (phases(last)[0] === 'w1 Ready') expect(host.wiped).toEqual(['d1'])
      }),
    )
  })
})

/** One life of an agent, which ends at its first death. */
async function live(host: { clock: FakeClock } & Host, faults: readonly string[]): Promise<void> {
  const left = [...faults]
  let isDead = false
  const tasks = startAgent(host, async () => {
    const next = left.shift()
    isDead ||= next === 'death'
    if (isDead) await new Promise(() => undefined)
    if (next === 'error') throw new KeelsonError('UNAVAILABLE', 'the disk fails')
  })
  tasks.offer([wipe])
  await host.clock.settle()
}
