import { expect, it } from 'vitest'
import { changedValues } from './values.ts'

it("forgets one tenant's saved keys when the form changes to another tenant", () => {
  const fields = [{ name: 'keys', label: 'Keys', kind: 'multi', isOwned: true }] as const
  const before = { tenant: 'shop', keys: 'ssh-ed25519 AAAA', name: 'web' }

  expect(changedValues(fields, before, { name: 'db' })).toEqual({ ...before, name: 'db' })
  expect(changedValues(fields, before, { tenant: 'shop' })).toEqual(before)
  expect(changedValues(fields, before, { tenant: 'acme' })).toEqual({
    tenant: 'acme',
    keys: '',
    name: 'web',
  })
})
