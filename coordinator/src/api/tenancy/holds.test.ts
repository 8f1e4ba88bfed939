import { describe, expect, it } from 'vitest'
import { tenantRequest } from '../../testing/index.ts'
import { type Cluster, startCluster } from './fixture.ts'

const SHOP = { tenant: 'shop' }
const GIB = String(2 ** 30)
const SPEC = { sizeBytes: GIB, replicas: 1 }
const COMPUTE = { vcpus: 1, memoryBytes: GIB }

/** "bank" has a volume "vault" with a snapshot and a machine "teller", "shop" a machine "till". */
async function start(): Promise<Cluster> {
  const cluster = await startCluster()
  const { ask, report } = cluster
  for (const name of ['bank', 'shop']) await ask('CreateTenant', tenantRequest(name))

  await ask('CreateVolume', { name: 'vault', tenant: 'bank', spec: SPEC })
  await ask('CreateVolume', { name: 'cart', tenant: 'shop', spec: SPEC })

  const bound = { compute: COMPUTE, rules: { nodes: ['n0'] } }
  await ask('CreateVirtualMachine', { name: 'teller', tenant: 'bank', spec: bound })
  await ask('CreateVirtualMachine', { name: 'till', tenant: 'shop', spec: bound })
  await report()
  await ask('CreateSnapshot', { name: 'daily', volume: 'vault' })
  await report()
  return cluster
}

type Case = [what: string, method: string, request: object, code: string, message: string]

const volumeWith = (spec: object) => ({ name: 'new', spec: { ...SPEC, ...spec } })
const vmWith = (rules: object) => ({ name: 'new', spec: { compute: COMPUTE, rules } })
const selected = { target: 'AFFINITY_TARGET_VOLUME', labelSelector: 'a=b' }
const NODES = 'a token of tenant "shop" cannot choose nodes'
const kubernetes = { kind: 'Pod', namespace: 'n', name: 'p', uid: 'u' }

const BEYOND: Case[] = [
  [
    'choose the nodes of a volume',
    'CreateVolume',
    volumeWith({ nodes: ['n1'] }),
    'PERMISSION_DENIED',
    NODES,
  ],
  [
    'choose a pool',
    'CreateVolume',
    volumeWith({ pool: 'p0' }),
    'PERMISSION_DENIED',
    'cannot choose pools',
  ],
  [
    'choose the nodes of a VM',
    'CreateVirtualMachine',
    vmWith({ nodes: ['n1'] }),
    'PERMISSION_DENIED',
    NODES,
  ],
  [
    'tolerate a node taint',
    'CreateVirtualMachine',
    vmWith({ tolerations: [{ key: 'a' }] }),
    'PERMISSION_DENIED',
    NODES,
  ],
  [
    'set an affinity by label selector',
    'CreateVirtualMachine',
    vmWith({ affinities: [selected] }),
    'PERMISSION_DENIED',
    'cannot select by label',
  ],
  [
    'act as the Kubernetes layer',
    'CreateVolume',
    { ...volumeWith({}), kubernetes },
    'PERMISSION_DENIED',
    'cannot act for the Kubernetes layer',
  ],
  ['list the volumes of a node', 'ListVolumes', { node: 'n0' }, 'PERMISSION_DENIED', NODES],
  [
    'change the labels of a node',
    'UpdateLabels',
    { kind: 'node', name: 'n0' },
    'PERMISSION_DENIED',
    'cannot change the labels of a node',
  ],
  ['list nodes', 'ListNodes', {}, 'PERMISSION_DENIED', 'it needs a cluster-wide token'],
  [
    'delete its own tenant',
    'DeleteTenant',
    { name: 'shop' },
    'PERMISSION_DENIED',
    'its descendants, but not the tenant itself',
  ],
  [
    'delete an unrelated tenant',
    'DeleteTenant',
    { name: 'bank' },
    'NOT_FOUND',
    'tenant "bank" does not exist',
  ],
  [
    'create a child of an unrelated tenant',
    'CreateTenant',
    { name: 'bank-a' },
    'PERMISSION_DENIED',
    '"bank-a" is not one',
  ],
]

describe('a tenant token', () => {
  it.each(BEYOND)('is refused when it tries to %s', async (_, method, request, code, message) => {
    const asked = (await start()).ask(method, request, SHOP)
    await expect(asked).rejects.toMatchObject({ code, message: expect.stringContaining(message) })
  })

  it('creates resources that belong to the tenant or a descendant', async () => {
    const { ask, report, state } = await start()
    await ask('CreateTenant', tenantRequest('shop-web'), SHOP)
    await ask('CreateVolume', { name: 'a', spec: SPEC }, SHOP)
    await ask('CreateVolume', { name: 'b', spec: SPEC, tenant: 'shop-web' }, SHOP)
    await ask('BatchCreateVolumes', { requests: [{ name: 'c', spec: SPEC }] }, SHOP)
    await ask('CreateVirtualMachine', { name: 'd', spec: { compute: COMPUTE } }, SHOP)
    await report()
    await ask('CreateSnapshot', { name: 'e', volume: 'b' }, SHOP)
    await report()
    await ask('RestoreSnapshot', { snapshot: 'e', volume: 'f' }, SHOP)

    const owners = ['shop/a', 'shop-web/b', 'shop/c', 'shop-web/f'].map(
      (name) => state.volumes.get(name)?.meta.tenant,
    )

    expect(owners).toEqual(['shop', 'shop-web', 'shop', 'shop-web'])
    expect(state.virtualMachines.get('shop/d')?.meta.tenant).toBe('shop')
    expect(state.snapshots.get('shop-web/e')?.meta.tenant).toBe('shop-web')
  })

  it('can update a VM, but not drop the node rules that an administrator has set', async () => {
    const { ask } = await start()
    const { virtualMachine } = (await ask('GetVirtualMachine', { name: 'till' }, SHOP)) as {
      virtualMachine: { meta: { resourceVersion: string }; spec: object }
    }

    const { meta, spec } = virtualMachine
    const change = (changed: object) =>
      ask(
        'UpdateVirtualMachine',
        {
          name: 'till',
          spec: { ...spec, ...changed },
          expectedResourceVersion: meta.resourceVersion,
        },
        SHOP,
      )

    await expect(change({ rules: {} })).rejects.toThrow(NODES)
    await expect(change({ rules: undefined })).rejects.toThrow(NODES)
    expect(await change({ priority: 1 })).toMatchObject({
      virtualMachine: { spec: { priority: 1 } },
    })
  })

  it('reads its labels unredacted, even if a label key has the name of a field that is hidden from tenants', async () => {
    const { ask } = await start()
    const labels = { message: 'vault', moment: 'teller', placementReport: 'n0' }
    const request = { kind: 'volume', name: 'cart', setLabels: labels }
    expect(await ask('UpdateLabels', request, SHOP)).toMatchObject({ labels })
    expect(await ask('GetVolume', { name: 'cart' }, SHOP)).toMatchObject({
      volume: { meta: { labels } },
    })
  })

  it('is told when a shared quota is exhausted, but not which other tenants use that quota', async () => {
    const { ask } = await start()
    type Answer = { tenant: { meta: { resourceVersion: string }; spec: object } }
    const { tenant } = (await ask('GetTenant', { name: 'root' })) as Answer
    await ask('UpdateTenant', {
      name: 'root',
      spec: { ...tenant.spec, quota: { volumes: 2 } },
      expectedResourceVersion: tenant.meta.resourceVersion,
    })
    await expect(ask('CreateVolume', { name: 'a', spec: SPEC }, SHOP)).rejects.toMatchObject({
      reason: 'over-quota',
      message:
        'tenant "root" has a quota of 2 for volumes, which "shop" shares: nothing is left, 1 more are needed',
      details: ['shop uses 1'],
    })
  })

  it('creates and deletes descendant tenants', async () => {
    const { ask, state } = await start()

    const quota = { volumes: 1, extended: { message: 1, moment: 1 } }
    const made = await ask('CreateTenant', { name: 'shop-web', spec: { quota } }, SHOP)
    expect(made).toMatchObject({ tenant: { spec: { quota: { extended: { moment: '1' } } } } })
    await ask('CreateVolume', { name: 'a', spec: SPEC, tenant: 'shop-web' }, SHOP)

    const names = async (method: string) =>
      ((await ask(method, {}, SHOP)) as { tenants: { meta: { name: string } }[] }).tenants.map(
        ({ meta }) => meta.name,
      )

    expect(await names('ListTenants')).toEqual(['shop', 'shop-web'])
    await expect(ask('DeleteTenant', { name: 'shop-web' }, SHOP)).rejects.toThrow(
      'owns volume/shop-web/a',
    )

    const own = ask('UpdateLabels', { kind: 'tenant', name: 'shop', setLabels: { a: 'b' } }, SHOP)
    await expect(own).rejects.toThrow('can change its descendants, but not the tenant itself')
    expect(state.table('tenant').get('shop')?.meta.labels).toEqual({})
  })

  it('cannot have the kubernetes role, which is cluster-wide', async () => {
    const { ask } = await start()
    const layer = { user: 'layer', role: 'ROLE_KUBERNETES', tenant: 'shop' }
    await expect(ask('CreateUserToken', layer)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('is cluster-wide'),
    })
  })

  it('with the viewer role can read but not write', async () => {
    const { ask } = await start()
    const viewer = { ...SHOP, role: 'viewer' } as const
    expect(await ask('GetVolume', { name: 'cart' }, viewer)).toHaveProperty('volume')
    await expect(ask('DeleteVolume', { name: 'cart' }, viewer)).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
    })
  })
})
