import type { OidcGroup } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { chooseGrant, grantsOf } from './grants.ts'

const TENANTS = ['root', 'shop', 'shop-dev', 'bank', 'bank-super', 'blog']
const CONFIGURED: readonly OidcGroup[] = [
  { name: 'ops', role: 'admin', tenant: '' },
  { name: '/staff', role: 'viewer', tenant: '' },
  { name: 'tenant-blog-view', role: 'viewer', tenant: 'blog' },
]

it.each([
  ['tenant-shop-view', '', 'viewer@shop'],
  ['tenant-shop-use', '', 'operator@shop'],
  ['tenant-shop-admin', '', 'admin@shop'],
  ['tenant-shop-super-admin', '', 'admin@shop'],
  ['tenant-bank-super-admin', '', 'admin@bank-super'],
  ['tenant-root-admin', '', 'admin@root'],
  ['/tenant-shop-dev-admin', '', 'admin@shop-dev'],
  ['tenant-shop-view tenant-shop-admin', '', 'admin@shop'],
  ['tenant-shop-view tenant-bank-view', '', 'viewer@bank'],
  ['tenant-shop-dev-admin tenant-shop-view', '', 'viewer@shop'],
  ['tenant-shop-dev-admin tenant-shop-view', 'shop-dev', 'admin@shop-dev'],
  ['tenant-shop-admin staff', '', 'viewer@'],
  ['tenant-shop-admin staff', 'bank', 'viewer@bank'],
  ['tenant-blog-admin', '', undefined],
  ['tenant-blog-admin tenant-blog-view', '', 'viewer@blog'],
  ['tenant-shop-dev-super-admin', '', undefined],
  ['staff /ops', '', 'admin@'],
  ['tenant-shop-dev-admin', 'shop', undefined],
  ['tenant-shop-admin', 'shopping', undefined],
  ['tenant-gone-admin tenant--admin tenant-admin -admin shop-admin admin', '', undefined],
  ['/team/ops OPS /team/tenant-shop-admin', '', undefined],
])(
  'a user in the OIDC groups "%s" who signs in to tenant "%s" gets the role and scope %s',
  (groups, tenant, expected) => {
    const grants = grantsOf(groups.split(' '), CONFIGURED, {
      exists: (name) => TENANTS.includes(name),
      wasDeleted: (name) => ['blog', 'shop-dev-super'].includes(name),
    })

    const grant = chooseGrant(grants, tenant)
    expect(grant && `${grant.role}@${grant.tenant}`).toBe(expected)
  },
)
