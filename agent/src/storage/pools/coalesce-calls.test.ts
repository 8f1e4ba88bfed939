import { expect, it } from 'vitest'
import { coalesceCalls } from './coalesce-calls.ts'

it('coalesceCalls shares one call among callers with the same key, and starts a new call for those that arrive while it runs', async () => {
  const endings: (() => void)[] = []
  let count = 0
  const shared = coalesceCalls(async () => {
    const number = ++count
    await new Promise<void>((resolve) => endings.push(resolve))
    return number
  })

  const first = [shared('tank'), shared('tank')]
  const other = shared('other')
  while (count < 2) await Promise.resolve()
  const later = [shared('tank'), shared('tank')]
  endings[0]?.()
  expect(await Promise.all(first)).toEqual([1, 1])
  while (endings.length < 3) await Promise.resolve()
  endings[1]?.()
  endings[2]?.()
  expect(await Promise.all(later)).toEqual([3, 3])
  expect(await other).toBe(2)

  const last = shared('tank')
  while (endings.length < 4) await Promise.resolve()
  endings[3]?.()
  expect(await last).toBe(4)
})
