import { expect, it } from 'vitest'
import { cachedRequest } from './request-cache.ts'

it('concurrent callers share one cached request, which is sent again after it expires or fails', async () => {
  let time = 0
  let asked = 0
  const world = { api: {} as never, now: () => time }
  const ask = () => cachedRequest(world, 'a', async () => ++asked)
  expect(await Promise.all([ask(), ask(), ask()])).toEqual([1, 1, 1])
  time = 60_000
  expect(await ask()).toBe(2)

  const fail = () => cachedRequest(world, 'b', () => Promise.reject(new Error('away')))
  await expect(fail()).rejects.toThrow('away')
  expect(await cachedRequest(world, 'b', async () => 'back')).toBe('back')
})
