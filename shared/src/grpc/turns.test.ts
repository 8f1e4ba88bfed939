import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { createTurns } from './turns.ts'

it('does little in each turn, in order, and first what is nearly done', async () => {
  const inTurn = createTurns(() => 0)
  const done: (number | string)[] = []
  for (let index = 0; index < 20; index++) inTurn(() => done.push(index), false)
  await nextTurn()
  expect(done).toEqual([0, 1, 2, 3, 4, 5, 6, 7])
  inTurn(() => done.push('nearly done'), true)
  await nextTurn()
  expect(done.slice(8, 10)).toEqual(['nearly done', 8])
  await nextTurn()
  expect(done).toHaveLength(21)
})

it.each([
  [20, 20],
  [5_000, 48],
])('does more when others took %i ms: %i things', async (othersMs, things) => {
  let [now, done] = [0, 0]
  const inTurn = createTurns(() => now)
  for (let index = 0; index < 100; index++) inTurn(() => done++, false)
  now = othersMs
  await nextTurn()
  expect(done).toBe(things)
})
