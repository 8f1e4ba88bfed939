import { setImmediate as nextLoop } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { type AdmissionQueue, createAdmissionQueue } from './admission-queue.ts'

/** Turns whose work takes 8 ms each, the last of them some promises later. */
function slowWork() {
  let now = 0
  const turns = createAdmissionQueue(() => now)
  const done: string[] = []

  async function work(how: keyof AdmissionQueue, name: string): Promise<void> {
    await turns[how]()
    done.push(name)
    for (let step = 0; step < 10; step++) await undefined
    now += 8
  }

  const ask = (how: keyof AdmissionQueue, names: string) => {
    for (const name of names) void work(how, name)
  }

  const nextRound = () => nextLoop().then(() => done.splice(0).join(''))
  return { ask, nextRound }
}

it('the admission queue ends a round of work when its time budget is spent, and continues in order in the next round', async () => {
  const { ask, nextRound } = slowWork()
  ask('next', 'abcde')
  expect([await nextRound(), await nextRound(), await nextRound()]).toEqual(['abc', 'de', ''])
  ask('next', 'f')
  expect(await nextRound()).toBe('f')
})

it('the admission queue serves already admitted clients first, but admits at least one new client per round', async () => {
  const { ask, nextRound } = slowWork()
  ask('last', '1234')
  ask('next', 'abcd')
  expect([await nextRound(), await nextRound(), await nextRound()]).toEqual(['abc1', 'd23', '4'])
})
