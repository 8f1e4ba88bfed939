import { expect, it } from 'vitest'
import { isWithin, parentTenant } from './tenant-name.ts'

it.each([
  ['shop-web-test', 'shop-web'],
  ['shop-web', 'shop'],
  ['shop', 'root'],
  ['shop-2', 'root'],
  ['shop-2-web', 'shop-2'],
  ['root-web', 'root'],
  ['root', ''],
  ['', ''],
])('the parent of tenant "%s" is "%s"', (name, parent) => {
  expect(parentTenant(name)).toBe(parent)
})

it.each([
  ['shop', 'shop'],
  ['shop-web-test', 'shop'],
  ['shop', 'root'],
  ['root', 'root'],
  ['shop', ''],
  ['', ''],
])('tenant "%s" is in the subtree of tenant "%s"', (tenant, ancestor) => {
  expect(isWithin(tenant, ancestor)).toBe(true)
})

it.each([
  ['shop', 'shop-web'],
  ['shopping', 'shop'],
  ['shop-2', 'shop'],
  ['bank', 'shop'],
  ['root', 'shop'],
  ['', 'shop'],
  ['', 'root'],
])('tenant "%s" is not in the subtree of tenant "%s"', (tenant, ancestor) => {
  expect(isWithin(tenant, ancestor)).toBe(false)
})
