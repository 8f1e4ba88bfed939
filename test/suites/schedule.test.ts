import { describe, expect, it } from 'vitest'
import { lostPart, nextPart, type Planned, type Progress } from './schedule.ts'

const PARTS: readonly Planned[] = [
  { name: 'image', load: 1 },
  { name: 'units', load: 1.5 },
  { name: 'lab', load: 0.5, after: ['image'] },
  { name: 'simulation', load: 1 },
]

const at = (progress: Partial<Record<keyof Progress, readonly string[]>>): Progress => ({
  running: new Set(progress.running),
  passed: new Set(progress.passed),
  failed: new Set(progress.failed),
})

describe('the next suite to start', () => {
  it.each([
    { when: 'nothing runs', now: {}, next: 'image' },
    { when: 'the next one is too large', now: { running: ['image'] }, next: 'simulation' },
    { when: 'all is busy', now: { running: ['image', 'simulation'] }, next: undefined },
    {
      when: 'what it needs has passed',
      now: { running: ['units'], passed: ['image'] },
      next: 'lab',
    },
    {
      when: 'what it needs runs',
      now: { running: ['image'], passed: ['simulation'] },
      next: undefined,
    },
    {
      when: 'what it needs has failed',
      now: { passed: ['units', 'simulation'], failed: ['image'] },
    },
  ])('is $next when $when', ({ now, next }) => {
    expect(nextPart(PARTS, at(now), 2)?.name).toBe(next)
  })

  it('runs alone if it needs more capacity than the test machine has', () => {
    expect(nextPart(PARTS, at({ passed: ['image'] }), 1)?.name).toBe('units')
  })

  it('does not wait for a suite that was not selected', () => {
    expect(nextPart([PARTS[2]!], at({}), 2)?.name).toBe('lab')
  })
})

it('does not run a suite whose dependency has failed', () => {
  expect(lostPart(PARTS, at({ failed: ['image'] }))?.name).toBe('lab')
  expect(lostPart(PARTS, at({ failed: ['image', 'lab'] }))).toBeUndefined()
})
