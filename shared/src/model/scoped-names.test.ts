import { expect, it } from 'vitest'
import { checkScopedName, flatName } from './scoped-names.ts'

it.each([
  ['data', 'data'],
  ['shop/data', 'shop--data'],
  ['a/b--c', 'a--b--c'],
  ['a--b/c', 'a--b--c--509bcc07153f1c32'],
  [`shop/${'x'.repeat(63)}`, `shop--${'x'.repeat(39)}--a0b225872e26dc5e`],
])('the tenant-scoped name %s is flattened to %s', (id, flat) => {
  expect(flatName(id)).toBe(flat)
})

it.each(['', '/', 'shop/', 'a/b/c', '../b', 'shop/..', 'Shop/web'])(
  'the invalid tenant-scoped name "%s" is refused',
  (name) => {
    expect(() => checkScopedName('volume', name)).toThrow(/is empty|is not a DNS label/)
  },
)
