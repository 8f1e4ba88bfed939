import { expect, it } from 'vitest'
import { findDomainConflict, resolveTenant, type Tenant, type Tenants } from './hierarchy.ts'

let second = 0

function tenant(key: string, spec: Tenant['spec'] = {}): [string, Tenant] {
  const [namespace = '', name = ''] = key.split('/')
  const creationTimestamp = new Date(Date.UTC(2026, 0, 1, 0, 0, second++)).toISOString()
  return [key, { metadata: { creationTimestamp, name, namespace }, spec }]
}

const tenants: Tenants = new Map([
  tenant('tenant-root/root', { host: 'example.org', ingress: true, etcd: true }),
  tenant('tenant-root/acme', { etcd: true, schedulingClass: 'gold' }),
  tenant('tenant-acme/dev', { schedulingClass: 'silver' }),
  tenant('tenant-root/late', { host: 'dev.acme.example.org' }),
  tenant('tenant-root/shop', { host: 'shop.test' }),
  tenant('tenant-lost/child'),
])

const at = (key: string) => tenants.get(key)!

it('a tenant inherits its DNS domain, scheduling class and services from its ancestors', () => {
  expect(resolveTenant(at('tenant-acme/dev'), tenants)).toEqual({
    namespace: 'tenant-acme-dev',
    ancestors: ['tenant-root', 'tenant-acme'],
    host: 'dev.acme.example.org',
    schedulingClass: 'gold',
    services: { etcd: 'tenant-acme', ingress: 'tenant-root' },
  })
  expect(resolveTenant(at('tenant-root/shop'), tenants)?.host).toBe('shop.test')
  expect(resolveTenant(at('tenant-lost/child'), tenants)).toBe(undefined)
})

it('reports a conflict if a tenant requests a DNS domain that an older tenant already uses', () => {
  const clash = (key: string) =>
    findDomainConflict(at(key), resolveTenant(at(key), tenants)!, tenants)

  expect(clash('tenant-root/late')).toEqual({
    host: 'acme.example.org',
    namespace: 'tenant-acme',
  })

  for (const key of ['tenant-root/root', 'tenant-acme/dev', 'tenant-root/shop']) {
    expect(clash(key)).toBe(undefined)
  }
})
