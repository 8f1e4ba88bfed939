import { expect, it } from 'vitest'
import { parseLabels, withMembership } from './label-changes.ts'

it('parses labels from lines or a list', () => {
  expect(parseLabels('a=1\r\nb=, c=3\n')).toEqual({ a: '1', b: '', c: '3' })
  expect(() => parseLabels('a')).toThrow('"a" is not key=value')
})

it('joins and leaves security groups, and keeps other labels', () => {
  expect(withMembership({ tier: 'web', app: 'shop' }, ['tier=db'], ['tier=web'])).toEqual({
    tier: 'db',
    app: 'shop',
  })
  expect(withMembership({ a: '1', b: '2' }, ['a=1'], ['a=1,b=2'])).toEqual({ a: '1' })
})

it('refuses a membership that no labels can express', () => {
  expect(() => withMembership({}, ['tier=web', 'tier=db'])).toThrow('tier=web conflicts')
  expect(() => withMembership({ a: '1', b: '2' }, ['a=1,b=2'], ['a=1'])).toThrow('a=1 conflicts')
  expect(() => withMembership({}, ['tier!=db', 'tier=db'])).toThrow('tier!=db conflicts')
})
