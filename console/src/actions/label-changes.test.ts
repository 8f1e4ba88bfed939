import { expect, it } from 'vitest'
import { parseLabels, withMembership } from './label-changes.ts'

it('parses key=value labels that are separated by line breaks or commas', () => {
  expect(parseLabels('a=1\r\nb=, c=3\n')).toEqual({ a: '1', b: '', c: '3' })
  expect(() => parseLabels('a')).toThrow('"a" is not key=value')
})

it("changes a VM's labels so that it joins and leaves the chosen security groups, and keeps unrelated labels", () => {
  expect(withMembership({ tier: 'web', app: 'shop' }, ['tier=db'], ['tier=web'])).toEqual({
    tier: 'db',
    app: 'shop',
  })
  expect(withMembership({ a: '1', b: '2' }, ['a=1'], ['a=1,b=2'])).toEqual({ a: '1' })
})

it('refuses a choice of security groups whose label selectors contradict each other', () => {
  expect(() => withMembership({}, ['tier=web', 'tier=db'])).toThrow('tier=web conflicts')
  expect(() => withMembership({ a: '1', b: '2' }, ['a=1,b=2'], ['a=1'])).toThrow('a=1 conflicts')
  expect(() => withMembership({}, ['tier!=db', 'tier=db'])).toThrow('tier!=db conflicts')
})
