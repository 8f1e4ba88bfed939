import { KeelsonError } from '@keelson/shared/errors'
import type { DesiredItem } from '@keelson/shared/model'
import { specField } from '@keelson/shared/node-items'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { type CreateDriver, type ItemDriver, type ItemStep, stepOrReport } from './driver.ts'
import { startRunner } from './runner.ts'

type LampStep = ItemStep & { readonly uid: string; readonly colour: string | undefined }

const log = { debug() {}, info() {}, warn() {} }

/** Lamps that shine in a colour, in the fields of image items. `before` runs before each step. */
function setup(
  before: (step: string) => unknown = () => undefined,
  overrides: Partial<ItemDriver<'image', LampStep>> = {},
) {
  const clock = createFakeClock({ now: 0 })
  const lamps = new Map<string, string>()
  const steps: string[] = []
  let isAway = false
  let tell: (uid?: string) => void = () => undefined
  const driver: ItemDriver<'image', LampStep> = {
    mode: 'Item',
    kind: 'image',
    capabilities: () => (isAway ? [] : ['image']),
    async plan(item) {
      if (isAway) throw new KeelsonError('UNAVAILABLE', 'it is dark')

      const { intent, spec, uid } = item
      const colour =
        intent === 'Absent'
          ? undefined
          : new URL(specField('image', spec, 'url')!).pathname.slice(1)

      const step = lamps.get(uid) === colour ? undefined : { type: 'Paint', uid, colour }
      return stepOrReport<'image', LampStep>(item, { status: { format: lamps.get(uid) } }, step)
    },
    async perform({ colour, uid }) {
      steps.push(`${clock.now()} ${uid} ${colour}`)
      await before(uid)
      if (colour === undefined) lamps.delete(uid)
      else lamps.set(uid, colour)
    },
    ...overrides,
  }

  const create: CreateDriver = ({ wake }) => {
    tell = wake
    return driver
  }

  let changes = 0
  const runner = startRunner([create], {
    clock,
    rng: seededRng(1),
    log,
    onChange: () => changes++,
  })

  return {
    clock,
    lamps,
    runner,
    steps,
    changes: () => changes,
    news: (uid?: string) => tell(uid),
    away(value: boolean) {
      isAway = value
      tell()
    },
  }
}

function lamp(uid: string, colour: string, intent: DesiredItem['intent'] = 'Present') {
  return { kind: 'image', uid, intent, spec: { url: `https://example.com/${colour}` } }
}

describe("the items of a node's desired state", () => {
  it('are created, changed and removed, and items of unknown kinds get no status', async () => {
    const { clock, runner, steps } = setup()
    runner.offer([lamp('a', 'red'), { ...lamp('b', 'red'), kind: 'horn' }])
    expect(runner.observed()).toEqual([])
    await clock.advance(1)
    expect(runner.observed()).toEqual([
      { kind: 'image', uid: 'a', phase: 'Ready', message: '', status: { format: 'red' } },
    ])
    runner.offer([lamp('a', 'blue')])
    await clock.advance(1)
    runner.offer([lamp('a', 'blue', 'Absent')])
    await clock.advance(1)
    expect(runner.observed()).toMatchObject([{ uid: 'a', phase: 'Absent', status: {} }])
    expect(steps).toEqual(['0 a red', '1 a blue', '2 a undefined'])
    await runner.stop()
  })

  it('are not deleted from the node merely because a later desired state omits them', async () => {
    const { clock, lamps, runner } = setup()
    runner.offer([lamp('a', 'red')])
    await clock.advance(1)
    runner.offer([])
    await clock.advance(60_000)
    expect(runner.observed()).toEqual([])
    expect(lamps.size).toBe(1)
    await runner.stop()
  })

  it('are repaired at once after an outside change, but with a delay if the repair keeps being undone', async () => {
    const { clock, lamps, runner, news, steps } = setup()
    runner.offer([lamp('a', 'red')])
    await clock.advance(10_000)

    for (let times = 0; times < 3; times++) {
      lamps.delete('a')
      news()
      await clock.advance(100)
    }

    expect(steps).toEqual(['0 a red', '10000 a red'])

    const message = 'the change was reverted right after it was applied'
    expect(runner.observed()).toMatchObject([{ phase: 'Pending', message }])
    await clock.advance(5_000)
    expect(runner.observed()).toMatchObject([{ phase: 'Ready', message: '' }])
    expect(steps).toEqual(['0 a red', '10000 a red', '15000 a red'])
    await runner.stop()
  })

  it('cause no change notification while they match their spec', async () => {
    const { changes, clock, runner } = setup()
    runner.offer([lamp('a', 'red')])
    await clock.advance(1)

    const before = changes()
    runner.offer([lamp('a', 'red')])
    await clock.advance(600_000)
    expect(changes()).toBe(before)
    await runner.stop()
  })
})

describe('a failure while reconciling an item', () => {
  it('is reported, blocks no other item, and is retried with growing backoff', async () => {
    let isBroken = true
    const { clock, runner, steps } = setup((uid) => {
      if (isBroken && uid === 'a') throw new KeelsonError('FAILED_PRECONDITION', 'no bulb')
    })

    runner.offer([lamp('a', 'red'), lamp('b', 'red')])
    await clock.advance(1)
    expect(runner.observed()).toMatchObject([
      { uid: 'a', phase: 'Failed', message: 'no bulb' },
      { uid: 'b', phase: 'Ready' },
    ])
    await clock.advance(60_000)

    const tries = steps.filter((step) => step.includes(' a ')).length
    expect(tries).toBeGreaterThan(4)
    expect(tries).toBeLessThan(10)
    isBroken = false
    await clock.advance(60_000)
    expect(runner.observed()).toMatchObject([{ phase: 'Ready', message: '' }, { phase: 'Ready' }])
    await runner.stop()
  })

  it('is retried without backoff when something changes on the node', async () => {
    let isBroken = true
    const { clock, runner, news } = setup(() => {
      if (isBroken) throw new KeelsonError('FAILED_PRECONDITION', 'no bulb')
    })

    runner.offer([lamp('a', 'red')])
    await clock.advance(60_000)
    isBroken = false
    news()
    await clock.advance(1_000)
    expect(runner.observed()).toMatchObject([{ phase: 'Ready' }])
    await runner.stop()
  })

  it('leaves the item and its last known status in place if the node could not be scanned', async () => {
    const { away, clock, runner } = setup()
    runner.offer([lamp('a', 'red')])
    await clock.advance(1)
    away(true)
    await clock.advance(15_000)
    expect(runner.capabilities()).toEqual([])

    const status = { format: 'red' }
    expect(runner.observed()).toMatchObject([{ phase: 'Ready', message: 'it is dark', status }])
    away(false)
    await clock.advance(1_000)
    expect(runner.capabilities()).toEqual(['image'])
    expect(runner.observed()).toMatchObject([{ phase: 'Ready', message: '' }])
    await runner.stop()
  })
})

describe('an item driver', () => {
  it('runs at most `concurrency` items at once', async () => {
    const gate = Promise.withResolvers<void>()
    const { clock, runner, steps } = setup(() => gate.promise, { concurrency: 2 })
    runner.offer(['a', 'b', 'c'].map((uid) => lamp(uid, 'red')))
    await clock.advance(100)
    expect(steps).toEqual(['0 a red', '0 b red'])
    gate.resolve()
    await clock.advance(1)
    expect(runner.observed().map(({ phase }) => phase)).toEqual(['Ready', 'Ready', 'Ready'])
    await runner.stop()
  })

  it('never runs two steps of an item at once, even if the item leaves the desired state and returns', async () => {
    const gate = Promise.withResolvers<void>()
    const { clock, lamps, runner, steps } = setup(() => gate.promise, { concurrency: 2 })
    for (const items of [[lamp('a', 'red')], [], [lamp('a', 'blue')]]) {
      runner.offer(items)
      await clock.advance(1)
    }

    expect(steps).toEqual(['0 a red'])
    gate.resolve()
    await clock.advance(1)
    expect(lamps.get('a')).toBe('blue')
    await runner.stop()
  })

  it('discards its planned step if the desired item changed while the node was being inspected', async () => {
    const gate = Promise.withResolvers<void>()
    const { clock, runner, steps } = setup(undefined, {
      async plan({ intent, uid }) {
        await gate.promise
        if (intent === 'Present') return { step: { type: 'Paint', uid, colour: 'red' } }
        return { report: { phase: 'Absent', message: '', status: {} } }
      },
    })

    runner.offer([lamp('a', 'red')])
    await clock.advance(1)
    runner.offer([lamp('a', 'red', 'Absent')])
    gate.resolve()
    await clock.advance(1)
    expect([steps, runner.observed()]).toMatchObject([[], [{ phase: 'Absent' }]])
    await runner.stop()
  })

  it('changes nothing while its scan of the node fails, and each item keeps its last phase', async () => {
    let isDown = false
    const { clock, lamps, news, runner } = setup(undefined, {
      async scan() {
        if (isDown) throw new KeelsonError('UNAVAILABLE', 'no power')
      },
    })

    runner.offer([lamp('a', 'red')])
    await clock.advance(10_000)
    isDown = true
    lamps.clear()
    news('a')
    await clock.advance(60_000)
    expect([lamps.size, runner.observed()]).toMatchObject([
      0,
      [{ phase: 'Ready', message: 'no power' }],
    ])
    isDown = false
    await clock.advance(15_000)
    expect([lamps.size, runner.observed()]).toMatchObject([1, [{ phase: 'Ready', message: '' }]])
    await runner.stop()
  })
})

describe('a batch driver, which applies all its items together', () => {
  function setupBatch(apply: () => void) {
    const clock = createFakeClock({ now: 0 })
    const accepted: (readonly DesiredItem[])[] = []
    const create: CreateDriver = () => ({
      mode: 'Batch',
      name: 'lamps',
      kinds: ['image'],
      capabilities: () => [],
      accept: (items) => accepted.push(items),
      apply: async () => apply(),
      report: () => ({ phase: 'Ready', message: '', status: {} }),
    })

    const runner = startRunner([create], { clock, log, rng: seededRng(1), onChange() {} })
    return { accepted, clock, runner }
  }

  it('is notified only when items of its own kinds change, and receives unchanged items as the same objects', async () => {
    const { accepted, runner } = setupBatch(() => undefined)
    runner.offer([lamp('a', 'red')])
    runner.offer([lamp('a', 'red'), { ...lamp('x', 'red'), kind: 'horn' }])
    runner.offer([lamp('a', 'red'), lamp('b', 'red')])
    runner.offer([lamp('b', 'red')])
    expect(accepted.map((items) => items.map(({ uid }) => uid).join())).toEqual(['a', 'a,b', 'b'])
    expect(accepted[1]![0]).toBe(accepted[0]![0])
    await runner.stop()
  })

  it.each([
    ['UNAVAILABLE', 'Ready'],
    ['ABORTED', 'Ready'],
    ['FAILED_PRECONDITION', 'Failed'],
  ] as const)(
    'reports the error %s on every item, with the phase %s, and then retries',
    async (code, phase) => {
      const errors: KeelsonError[] = []
      const { clock, runner } = setupBatch(() => {
        if (errors.length > 0) throw errors.pop()
      })

      errors.push(new KeelsonError(code, 'no power'))
      runner.offer([lamp('a', 'red'), lamp('b', 'red')])
      await clock.advance(1)
      expect(runner.observed()).toMatchObject(Array(2).fill({ phase, message: 'no power' }))
      await clock.advance(1_000)
      expect(runner.observed()).toMatchObject(Array(2).fill({ phase: 'Ready', message: '' }))
      await runner.stop()
    },
  )
})
