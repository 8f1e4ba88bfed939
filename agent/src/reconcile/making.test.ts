import { KeelsonError } from '@keelson/shared/errors'
import type { DesiredItem } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import type { Maker, MakerStep, SeenItem } from './maker.ts'
import { oneByOne, startMaking } from './making.ts'

type Lamp = SeenItem & { readonly colour: string }
type LampStep = MakerStep & { readonly uid: string; readonly colour: string | undefined }

/** Lamps that shine in a colour. `before` runs before each step. */
function setup(before: (step: string) => void = () => undefined) {
  const clock = createFakeClock({ now: 0 })
  const lamps = new Map<string, Lamp>()
  const steps: string[] = []
  let isAway = false
  let tell: () => void = () => undefined
  const maker: Maker<Lamp, LampStep> = {
    kind: 'lamp',
    isAble: () => !isAway,
    async observe() {
      if (isAway) throw new KeelsonError('UNAVAILABLE', 'it is dark')
      return lamps
    },
    plan({ intent, spec, uid }, seen) {
      const colour = intent === 'Absent' ? undefined : (spec as Lamp).colour
      return seen?.colour === colour ? undefined : { type: 'Paint', uid, colour }
    },
    async perform({ colour, uid }) {
      steps.push(`${clock.now()} ${uid} ${colour}`)
      before(uid)
      if (colour === undefined) lamps.delete(uid)
      else lamps.set(uid, { colour, status: { colour } })
    },
    stop: async () => undefined,
  }
  const create = (onNews: () => void) => {
    tell = onNews
    return maker
  }
  let changes = 0
  const making = startMaking([oneByOne(create)], {
    clock,
    rng: seededRng(1),
    log: { debug() {}, info() {}, warn() {} },
    onChange: () => changes++,
  })
  return {
    clock,
    lamps,
    making,
    steps,
    changes: () => changes,
    news: () => tell(),
    away(value: boolean) {
      isAway = value
      tell()
    },
  }
}

function lamp(uid: string, colour: string, intent: DesiredItem['intent'] = 'Present') {
  return { kind: 'lamp', uid, intent, spec: { colour } }
}

describe('things', () => {
  it('are made, changed and removed; of other kinds nothing is said', async () => {
    const { clock, making, steps } = setup()
    making.offer([lamp('a', 'red'), { ...lamp('b', 'red'), kind: 'horn' }])
    expect(making.observed()).toEqual([])
    await clock.advance(1)
    expect(making.observed()).toEqual([
      { kind: 'lamp', uid: 'a', phase: 'Ready', message: '', status: { colour: 'red' } },
    ])
    making.offer([lamp('a', 'blue')])
    await clock.advance(1)
    making.offer([lamp('a', 'blue', 'Absent')])
    await clock.advance(1)
    expect(making.observed()).toMatchObject([{ uid: 'a', phase: 'Absent', status: {} }])
    expect(steps).toEqual(['0 a red', '1 a blue', '2 a undefined'])
    await making.stop()
  })

  it('that are not named any more stay', async () => {
    const { clock, lamps, making } = setup()
    making.offer([lamp('a', 'red')])
    await clock.advance(1)
    making.offer([])
    await clock.advance(60_000)
    expect(making.observed()).toEqual([])
    expect(lamps.size).toBe(1)
    await making.stop()
  })

  it('are put right at once, but not in a tight loop with whoever undoes it', async () => {
    const { clock, lamps, making, news, steps } = setup()
    making.offer([lamp('a', 'red')])
    await clock.advance(10_000)
    for (let times = 0; times < 3; times++) {
      lamps.delete('a')
      news()
      await clock.advance(100)
    }
    expect(steps).toEqual(['0 a red', '10000 a red'])
    const message = 'the change was reverted right after it was applied'
    expect(making.observed()).toMatchObject([{ phase: 'Pending', message }])
    await clock.advance(5_000)
    expect(making.observed()).toMatchObject([{ phase: 'Ready', message: '' }])
    expect(steps).toEqual(['0 a red', '10000 a red', '15000 a red'])
    await making.stop()
  })

  it('that are as they should be are no news', async () => {
    const { changes, clock, making } = setup()
    making.offer([lamp('a', 'red')])
    await clock.advance(1)
    const before = changes()
    making.offer([lamp('a', 'red')])
    await clock.advance(600_000)
    expect(changes()).toBe(before)
    await making.stop()
  })
})

describe('what fails', () => {
  it('says why, holds nobody up, and is tried again later each time', async () => {
    let isBroken = true
    const { clock, making, steps } = setup((uid) => {
      if (isBroken && uid === 'a') throw new KeelsonError('FAILED_PRECONDITION', 'no bulb')
    })
    making.offer([lamp('a', 'red'), lamp('b', 'red')])
    await clock.advance(1)
    expect(making.observed()).toMatchObject([
      { uid: 'a', phase: 'Failed', message: 'no bulb' },
      { uid: 'b', phase: 'Ready' },
    ])
    await clock.advance(60_000)
    const tries = steps.filter((step) => step.includes(' a ')).length
    expect(tries).toBeGreaterThan(4)
    expect(tries).toBeLessThan(10)
    isBroken = false
    await clock.advance(60_000)
    expect(making.observed()).toMatchObject([{ phase: 'Ready', message: '' }, { phase: 'Ready' }])
    await making.stop()
  })

  it('does not wait when something has changed on the host', async () => {
    let isBroken = true
    const { clock, making, news } = setup(() => {
      if (isBroken) throw new KeelsonError('FAILED_PRECONDITION', 'no bulb')
    })
    making.offer([lamp('a', 'red')])
    await clock.advance(60_000)
    isBroken = false
    news()
    await clock.advance(1_000)
    expect(making.observed()).toMatchObject([{ phase: 'Ready' }])
    await making.stop()
  })

  it('a look at the host, takes away neither the thing nor what is known of it', async () => {
    const { away, clock, making } = setup()
    making.offer([lamp('a', 'red')])
    await clock.advance(1)
    away(true)
    await clock.advance(15_000)
    expect(making.kinds()).toEqual([])
    const status = { colour: 'red' }
    expect(making.observed()).toMatchObject([{ phase: 'Ready', message: 'it is dark', status }])
    away(false)
    await clock.advance(1_000)
    expect(making.kinds()).toEqual(['lamp'])
    expect(making.observed()).toMatchObject([{ phase: 'Ready', message: '' }])
    await making.stop()
  })
})
