/** Holds each update method to the `immutable` options of its spec. */
import { contractOf } from '@keelson/shared/contract'
import { IMMUTABLE_FIELDS } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { KINDS } from '../../coordinator/src/kinds/index.ts'
import { startCluster } from './cluster.ts'
import { createEveryKind } from './every-kind.ts'

/** For each field, a resource and a patch that would be valid for a new one. */
const CHANGES: Readonly<Record<string, readonly [name: string, patch: object]>> = {
  'Bridge.node': ['n0/br9', { node: 'n1' }],
  'FloatingIp.address': ['shop/www', { address: '203.0.113.99' }],
  'FloatingIp.network': ['shop/www', { network: 'lan' }],
  'Image.catalog': ['os', { catalog: 'debian-13', url: '', sha256: '' }],
  'Image.maxSizeBytes': ['os', { maxSizeBytes: 2 ** 30 }],
  'Image.sha256': ['os', { sha256: 'b'.repeat(64) }],
  'Image.sha512': ['os', { sha512: 'b'.repeat(128), sha256: '' }],
  'Image.url': ['os', { url: 'https://images.invalid/other' }],
  'Image.volume': ['os', { volume: 'shop/data', url: '', sha256: '' }],
  'LoadBalancer.ipv6': ['shop/front', { ipv6: true }],
  'LoadBalancer.network': ['shop/front', { network: '' }],
  'LoadBalancer.router': ['shop/front', { router: 'other' }],
  'Network.kind': ['shop/lan', { kind: 'NETWORK_KIND_VLAN', physicalNetwork: 'other', vlanId: 7 }],
  'Network.physicalNetwork': ['uplink', { physicalNetwork: 'other' }],
  'Network.vlanId': ['tagged', { vlanId: 77 }],
  'Network.vni': ['shop/lan', { vni: 7_777 }],
  'Schedule.action': ['shop/yearly', { action: 'SCHEDULE_ACTION_BACKUP', target: 'nas' }],
}

it('no update changes an immutable field', async () => {
  await using cluster = await startCluster()
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await createEveryKind(cluster)

  const spec = { kind: 'NETWORK_KIND_VLAN', physicalNetwork: 'trunk', vlanId: 7 }
  await cluster.call('CreateNetwork', { name: 'tagged', spec })

  const immutable: Readonly<Record<string, readonly string[]>> = IMMUTABLE_FIELDS
  const fields = KINDS.flatMap(({ resource }) => resource?.message ?? [])
    .filter((type) => contractOf(type).update)
    .flatMap((type) => (immutable[`${type}Spec`] ?? []).map((field) => `${type}.${field}`))

  expect(Object.keys(CHANGES)).toEqual(fields.sort())

  for (const [field, [name, specPatch]] of Object.entries(CHANGES)) {
    const request = { name, specPatch, updateMask: Object.keys(specPatch).join() }
    const update = cluster.call(`Update${field.split('.')[0]}`, request)
    await expect.soft(update, field).rejects.toThrow(/immutable|cannot (be )?change/)
  }
})
