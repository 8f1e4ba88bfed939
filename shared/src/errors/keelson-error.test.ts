import { describe, expect, it } from 'vitest'
import {
  AssertionError,
  assert,
  CODES,
  errorChain,
  ifFound,
  KeelsonError,
  unreachable,
} from './index.ts'

describe('a KeelsonError', () => {
  it('carries a code, a message and structured details', () => {
    const cause = new Error('ENOSPC')
    const error = new KeelsonError('RESOURCE_EXHAUSTED', 'no room', {
      cause,
      reason: 'not-placeable',
      details: ['needs 1 GiB'],
      report: { summary: 'x' },
    })

    expect(error).toMatchObject({
      name: 'KeelsonError',
      code: 'RESOURCE_EXHAUSTED',
      message: 'no room',
      reason: 'not-placeable',
      details: ['needs 1 GiB'],
      report: { summary: 'x' },
      cause,
    })
    expect(new KeelsonError('NOT_FOUND', 'x')).toMatchObject({ details: [], reason: undefined })
    expect('cause' in new KeelsonError('NOT_FOUND', 'x')).toBe(false)
  })

  it('has one of gRPC’s sixteen codes', () => {
    expect(Object.values(CODES).sort((a, b) => a - b)).toEqual(
      Array.from({ length: 16 }, (_, index) => index + 1),
    )
  })
})

describe('converting a thrown value to a KeelsonError', () => {
  it('returns a KeelsonError unchanged', () => {
    const error = new KeelsonError('NOT_FOUND', 'x')
    expect(KeelsonError.from(error, 'INTERNAL', 'y')).toBe(error)
  })

  it.each([[new Error('inner')], ['text'], [undefined], [null], [{ a: 1 }]])(
    'wraps any other value as the cause: %o',
    (thrown) => {
      const error = KeelsonError.from(thrown, 'UNAVAILABLE', 'outer')
      expect(error).toMatchObject({ code: 'UNAVAILABLE', message: 'outer' })
      expect(error.cause).toBe(thrown)
    },
  )
})

describe("the description of an error's chain of causes", () => {
  const chains: [error: unknown, text: string][] = [
    [new Error('a', { cause: new Error('b', { cause: 'c' }) }), 'a: b: c'],
    [new KeelsonError('INTERNAL', 'a', { cause: new Error('b') }), 'a: b'],
    [new Error(''), 'Error'],
    ['text', 'text'],
    [undefined, ''],
    [null, ''],
  ]

  it.each(chains)('for %o is "%s"', (error, text) => {
    expect(errorChain(error)).toBe(text)
  })

  it('is finite even if the causes form a cycle', () => {
    const error = new Error('a')
    error.cause = error
    expect(errorChain(error).split(': ').length).toBe(16)
  })
})

describe('ifFound', () => {
  it('returns undefined for NOT_FOUND, and rethrows other errors', async () => {
    const failing = (code: 'NOT_FOUND' | 'UNAVAILABLE') =>
      Promise.reject(new KeelsonError(code, 'no such volume'))

    expect(await ifFound(Promise.resolve(5))).toBe(5)
    expect(await ifFound(failing('NOT_FOUND'))).toBeUndefined()
    await expect(ifFound(failing('UNAVAILABLE'))).rejects.toThrow('no such volume')
  })
})

describe('assertions', () => {
  it('throw on a false condition and on an unreachable value', () => {
    expect(() => assert(true, 'never')).not.toThrow()
    expect(() => assert(0, 'a number is positive')).toThrow(AssertionError)
    expect(() => unreachable('word' as never)).toThrow('unreachable value "word"')
  })
})
