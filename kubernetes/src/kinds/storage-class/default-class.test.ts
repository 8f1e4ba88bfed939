import { expect, it } from 'vitest'
import { planDefaultClass } from './default-class.ts'

const DEFAULT = 'storageclass.kubernetes.io/is-default-class'
const ADMIN = { [DEFAULT]: 'true' }
const LAYER = { ...ADMIN, 'keelson.io/default-from-settings': 'true' }

it.each<[string, Record<string, Record<string, string>>, string | undefined, object]>([
  ['marks the named class', { a: {}, b: {} }, 'a', { a: true }],
  ['marks none without the setting', { a: {} }, undefined, {}],
  ['changes nothing twice', { a: LAYER, b: {} }, 'a', {}],
  ['follows a changed setting', { a: LAYER, b: {} }, 'b', { a: false, b: true }],
  ["keeps the administrator's default", { a: {}, b: ADMIN }, 'a', {}],
  ['yields to a later default', { a: LAYER, b: ADMIN }, 'a', { a: false }],
  ['respects an explicit false', { a: { [DEFAULT]: 'false' } }, 'a', {}],
])('%s', (_, given, setting, expected) => {
  const classes = Object.entries(given).map(([name, annotations]) => ({
    metadata: { name, annotations },
  }))

  expect(Object.fromEntries(planDefaultClass(classes, setting))).toEqual(expected)
})
