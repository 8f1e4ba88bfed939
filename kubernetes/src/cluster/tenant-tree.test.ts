import { expect, it } from 'vitest'
import {
  ancestorNamespaces,
  childNamespace,
  isTenantNamespace,
  parentNamespace,
  tenantObjectKey,
} from './tenant-tree.ts'

it.each([
  ['tenant-root', 'root', 'tenant-root', []],
  ['tenant-root', 'acme', 'tenant-acme', ['tenant-root']],
  ['tenant-acme', 'dev', 'tenant-acme-dev', ['tenant-root', 'tenant-acme']],
  ['tenant-acme', 'root', 'tenant-acme-root', ['tenant-root', 'tenant-acme']],
])('the Tenant object %s/%s owns the namespace %s', (parent, name, namespace, ancestors) => {
  expect(childNamespace(parent, name)).toBe(namespace)
  expect(tenantObjectKey(namespace)).toBe(`${parent}/${name}`)
  expect(ancestorNamespaces(namespace)).toEqual(ancestors)
  expect(parentNamespace(namespace)).toBe(ancestors.at(-1))
  expect(isTenantNamespace(namespace)).toBe(true)
})

it.each(['default', 'tenant', 'tenant-', 'tenant-a--b', 'tenant-1'])(
  '%s is not a tenant namespace',
  (name) => {
    expect(isTenantNamespace(name)).toBe(false)
  },
)
