import { type Clock, createKeyedQueue, systemClock } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { batchCalls } from './batch-calls.ts'

/** Calls that wait for each other, and fail when `broken` is among their keys. */
function createCalls(clock: Clock = systemClock) {
  const calls: string[] = []
  const queue = createKeyedQueue(1)

  const call = async (keys: readonly string[]) => {
    calls.push(keys.join(' '))
    if (keys.includes('broken')) throw new Error(`cannot do ${keys.join(' ')}`)
  }

  const ask = batchCalls({
    clock,
    runBatch: (take) => queue.run('tool', () => call(take())),
    runSingle: (key) => queue.run('tool', () => call([key])),
  })

  return { ask, calls, queue }
}

describe('batchCalls', () => {
  it('batches all calls that arrive before the batch starts', async () => {
    const { ask, calls, queue } = createCalls()
    const before = queue.run('tool', async () => {
      calls.push('something else')
    })

    await Promise.all([ask('a'), ask('b'), before.then(() => undefined), ask('c')])
    await ask('d')
    expect(calls).toEqual(['something else', 'a b c', 'd'])
  })

  it('delays a batch while keys keep arriving, up to a limit', async () => {
    const clock = createFakeClock()
    const { ask, calls } = createCalls(clock)
    for (let key = 0; key < 40; key++) {
      void ask(String(key))
      await clock.advance(7)
    }

    await clock.advance(100)
    expect(calls.map((keys) => keys.split(' ').length)).toEqual([29, 11])
  })

  it('retries each key alone after a failed batch, so that only the faulty key fails', async () => {
    const { ask, calls } = createCalls()
    const results = await Promise.allSettled(['a', 'broken', 'b'].map(ask))
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled'])
    expect(calls).toEqual(['a broken b', 'a', 'broken', 'b'])
  })

  it('does not retry a failed batch of one key', async () => {
    const { ask, calls } = createCalls()
    await expect(ask('broken')).rejects.toThrow('cannot do broken')
    expect(calls).toEqual(['broken'])
  })
})
