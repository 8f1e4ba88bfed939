import { expect, it } from 'vitest'
import { planDefaultClass } from './default-class.ts'

const DEFAULT = 'storageclass.kubernetes.io/is-default-class'
const ADMIN = { [DEFAULT]: 'true' }
const LAYER = { ...ADMIN, 'keelson.io/default-from-settings': 'true' }

it.each<[string, Record<string, Record<string, string>>, string | undefined, object]>([
  ['marks the class that the setting names', { a: {}, b: {} }, 'a', { a: true }],
  ['marks no class without the setting', { a: {} }, undefined, {}],
  ['changes nothing if the class is already marked', { a: LAYER, b: {} }, 'a', {}],
  ['follows a changed setting', { a: LAYER, b: {} }, 'b', { a: false, b: true }],
  ["keeps the administrator's default", { a: {}, b: ADMIN }, 'a', {}],
  [
    'yields to a default that the administrator sets later',
    { a: LAYER, b: ADMIN },
    'a',
    { a: false },
  ],
  [
    'does not mark a class that is annotated as not default',
    { a: { [DEFAULT]: 'false' } },
    'a',
    {},
  ],
])('choosing the default StorageClass %s', (_, given, setting, expected) => {
  const classes = Object.entries(given).map(([name, annotations]) => ({
    metadata: { name, annotations },
  }))

  expect(Object.fromEntries(planDefaultClass(classes, setting))).toEqual(expected)
})
