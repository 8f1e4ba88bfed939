import { expect, it } from 'vitest'
import { createHistory } from './history.ts'

const at = (sizeBytes: number, version = 1, leaving = false) => ({
  sizeBytes: BigInt(sizeBytes),
  version: BigInt(version),
  leaving,
})

it('a read must show every change that was acknowledged before it began', () => {
  const history = createHistory()
  history.asks('v', 1n)

  const early = history.expect('v')
  history.acknowledges('v', 1n)
  early.check(undefined)
  expect(history.violations).toEqual([])
  history.expect('v').check(undefined)
  history.asks('v', 2n)
  history.acknowledges('v', 2n)
  history.expect('v').check(at(1))
  history.expect('v').check(at(3))
  history.expect('v').check(at(2, 5))
  history.expect('v').check(at(2, 4))
  expect(history.violations).toEqual([
    'v: was acknowledged, and is not there',
    'v: has 1 bytes, and 2 were acknowledged',
    'v: has 3 bytes, and nobody asked for more than 2',
    'v: is at version 4, and was shown at 5',
  ])
})

it('a volume may be present or absent during its deletion, but must not return afterwards', () => {
  const history = createHistory()
  history.asks('v', 1n)
  history.acknowledges('v', 1n)

  const during = history.expect('v')
  history.asksToRemove('v')
  during.check(undefined)
  history.expect('v').check(at(1))
  expect(history.violations).toEqual([])
  history.acknowledgesRemoval('v')
  history.expect('v').check(at(1, 1, true))
  history.expect('v').check(at(1))
  history.expect('v').check(undefined)
  history.expect('v').check(at(1, 1, true))
  expect(history.violations).toEqual([
    'v: was removed, and does not know it',
    'v: was gone, and is there',
  ])
})
