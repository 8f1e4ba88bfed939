import { describe, expect, it } from 'vitest'
import { checkName, checkNewVolumeName } from './names.ts'

describe('a name', () => {
  it.each(['a', '0', 'a-b', 'web-1', 'a'.repeat(63)])('"%s" is valid', (name) => {
    expect(checkName('volume', name)).toBe(name)
  })

  const bad: [name: string, message: string][] = [
    ['', 'volume name is empty'],
    ['-a', 'volume name "-a" is not a DNS label'],
    ['a-', 'is not a DNS label'],
    ['A', 'is not a DNS label'],
    ['a_b', 'is not a DNS label'],
    ['a.b', 'is not a DNS label'],
    ['a/b', 'is not a DNS label'],
    ['..', 'is not a DNS label'],
    ['a\n', 'is not a DNS label'],
    ['a'.repeat(64), 'has 64 characters, at most 63 are allowed'],
  ]

  it.each(bad)('"%s" is invalid', (name, message) => {
    expect(() => checkName('volume', name)).toThrow(
      expect.objectContaining({ code: 'INVALID_ARGUMENT' }),
    )
    expect(() => checkName('volume', name)).toThrow(message)
  })

  it('is truncated in the error message if it is very long', () => {
    const message = () => checkName('volume', 'x'.repeat(100_000))
    expect(message).toThrow(`"${'x'.repeat(80)}…" has 100000 characters`)
  })

  it('can be checked against a lower length limit', () => {
    expect(() => checkName('pool', 'abc', 2)).toThrow('at most 2 are allowed')
  })
})

describe('the name of a new volume', () => {
  it.each(['all', 'global', 'minor-0', 'minor-1000'])(
    'must not be the reserved name "%s"',
    (name) => {
      expect(() => checkNewVolumeName(name)).toThrow(`the volume name "${name}" is reserved`)
    },
  )
  it.each(['all-1', 'minor', 'minor-a', 'resource'])(
    'may be "%s", which is not reserved',
    (name) => {
      expect(() => checkNewVolumeName(name)).not.toThrow()
    },
  )
})
