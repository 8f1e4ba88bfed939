/** Tenant-scoped names through the whole API. */
import { tenantRequest } from '@keelson/coordinator/testing'
import { ScalarType, typeOf } from '@keelson/shared/fields'
import { flatName, type ObjectMeta } from '@keelson/shared/model'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { NAME_FIELDS } from '../../coordinator/src/api/names/fields.ts'
import { RULES } from '../../coordinator/src/api/tenancy/index.ts'
import { deriveDesiredState } from '../../coordinator/src/nodes/dispatch/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { network, nic, vm } from './examples.ts'

const SIZE = { sizeBytes: 2 ** 23, replicas: 1 }
const ROOT = { name: 'root', newVolume: { spec: SIZE } }
const CLAIM = { kind: 'PersistentVolumeClaim', namespace: 'tenant-shop', name: 'c', uid: 'u' }
const STACK: readonly (readonly [method: string, request: object])[] = [
  ['CreateNetwork', network('lan', '10.1.0', { domain: 'internal', metadata: true })],
  ['CreateVolume', { name: 'data', spec: SIZE }],
  ['CreateSnapshot', { name: 'daily', volume: 'data' }],
  [
    'CreateVirtualMachine',
    vm('web', { ...nic('lan'), cloudInit: {}, disks: [ROOT, { name: 'data', volume: 'data' }] }),
  ],
  ['CreateRouter', { name: 'edge', spec: { networks: ['lan'] } }],
  ['CreateSecurityGroup', { name: 'web', spec: { rules: [{ groups: ['web'] }] } }],
  [
    'CreateLoadBalancer',
    {
      name: 'front',
      spec: {
        router: 'edge',
        network: 'lan',
        ports: [{ protocol: 'TRAFFIC_PROTOCOL_TCP', port: 80 }],
      },
    },
  ],
]

const LISTS = [
  'Volumes',
  'Snapshots',
  'VirtualMachines',
  'Networks',
  'Routers',
  'SecurityGroups',
  'LoadBalancers',
]

let cluster: TestCluster
beforeAll(async () => {
  cluster = await startCluster()

  for (const name of ['shop', 'shop-dev', 'bank', 'lab']) {
    await call('CreateTenant', tenantRequest(name))
  }

  for (const tenant of ['shop', 'bank']) {
    for (const [method, request] of STACK) await call(method, request, tenant)
  }
})
afterAll(() => cluster?.[Symbol.asyncDispose]())

const call: TestCluster['call'] = (...args) => cluster.call(...args)
const createVolume = (name: string, tenant = ''): Promise<object> =>
  call('CreateVolume', { name, spec: SIZE }, tenant)

const textOf = (value: unknown): string =>
  JSON.stringify(value, (_, one) => (typeof one === 'bigint' ? String(one) : one))

async function list(plural: string, request: object = {}, tenant = ''): Promise<ObjectMeta[]> {
  const [items] = Object.values(await call(`List${plural}`, request, tenant))
  return items.map(({ meta }: { meta: ObjectMeta }) => meta)
}

async function names(...args: Parameters<typeof list>): Promise<string[]> {
  return (await list(...args)).map(({ name }) => name)
}

async function subjects(subject: string, tenant = ''): Promise<string[]> {
  const { events } = (await call('ListEvents', { subject }, tenant)) as {
    events: { subject: string }[]
  }

  return [...new Set(events.map((event) => event.subject))].sort()
}

/** Specs of the items of one kind on all nodes. */
function itemSpecs(kind: string): object[] {
  const items = cluster.agents.flatMap(({ desired }) => desired()?.items ?? [])
  return items.filter((item) => item.kind === kind).map(({ spec }) => spec)
}

describe('a tenant', () => {
  it.each([...LISTS, 'Events', 'Operations'])(
    'sees only names without a tenant prefix in List%s',
    async (plural) => {
      const answer = await call(`List${plural}`, {}, 'shop')
      expect(Object.values(answer)[0]).not.toEqual([])
      expect(textOf(answer).replaceAll('"qualifiedName":"shop/', '')).not.toMatch(
        /bank|[" /]shop\//,
      )
    },
  )

  it('can repeat its create requests, except that the name of its snapshot is in use', async () => {
    const { revision } = cluster.state

    for (const [method, request] of STACK) {
      const repeated = cluster.submit(method, request, 'shop')
      if (method !== 'CreateSnapshot') await repeated
      else await expect(repeated).rejects.toThrow('snapshot "daily" already exists')
    }

    expect(cluster.state.revision).toBe(revision)
  })

  it('gets the same answer whether or not another tenant uses a name', async () => {
    await createVolume('ledger', 'bank')
    await call('CreateVolume', { name: 'claimed', tenant: 'bank', spec: SIZE, kubernetes: CLAIM })

    async function answers(name: string): Promise<string[]> {
      const requests = [name, `bank/${name}`, `/${name}`, `bank--${name}`].flatMap(
        (one): [string, object][] => [
          ['GetVolume', { name: one }],
          ['DeleteVolume', { name: one }],
          ['CreateVolume', { name: one, spec: SIZE, dryRun: true }],
          ['CreateVolume', { name: one, spec: SIZE, tenant: 'bank' }],
          ['CreateVolume', { name: one, spec: SIZE, kubernetes: CLAIM }],
          ['CreateSnapshot', { name: 'copy', volume: one }],
          ['CreateVirtualMachine', vm('probe', { disks: [{ name: 'a', volume: one }] })],
        ],
      )

      const outcomes = requests.map(([method, request]) =>
        cluster.submit(method, request, 'lab').then(
          () => 'accepted',
          ({ code, details, message }) => `${code} ${message} ${details}`.replaceAll(name, '*'),
        ),
      )

      return Promise.all(outcomes)
    }

    const unused = await answers('unused')
    expect(await answers('ledger')).toEqual(unused)
    expect(await answers('claimed')).toEqual(unused)
  })

  it('refers to its own object by the short name, and to a descendant\'s object by "tenant/name"', async () => {
    await createVolume('shop-dev/data', 'shop')
    expect(await names('Volumes', { nameFilter: 'data' }, 'shop')).toEqual([
      'shop-dev/data',
      'data',
    ])
    await call('DeleteVolume', { name: 'shop-dev/data' }, 'shop')
    expect(await subjects('volume/data', 'shop')).toEqual(['volume/data'])
  })
})

describe('the administrator', () => {
  it('gets an error that lists the candidates when a name is ambiguous', async () => {
    await expect(call('DeleteVirtualMachine', { name: 'web' })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      reason: 'ambiguous',
      message: 'VM "web" is ambiguous: bank/web, shop/web',
    })

    const requests = [vm('a', nic('lan')), vm('b')]
    expect(await call('BatchCreateVirtualMachines', { requests })).toMatchObject({
      results: [{ code: 3 }, { code: 0 }],
    })
  })

  it.each(LISTS)('can get each object by the name that List%s returns for it', async (plural) => {
    for (const { name, uid } of await list(plural)) {
      const [found] = Object.values(await call(`Get${plural.slice(0, -1)}`, { name }))
      expect(found.meta.uid).toBe(uid)
    }
  })

  it('filters, sorts and pages by name', async () => {
    expect(await names('Volumes', { where: ['meta.name=data'] })).toEqual([
      'bank/data',
      'shop/data',
    ])
    expect(await names('VirtualMachines', { where: ['status.disks.volume=shop/data'] })).toEqual([
      'shop/web',
    ])
    expect(await names('Volumes', { nameFilter: 'shop' })).toEqual([])

    const first = { nameFilter: 'e', pageSize: 2 }
    const { nextPageToken } = (await call('ListVolumes', first)) as { nextPageToken: string }
    expect(await names('Volumes', { ...first, pageToken: nextPageToken })).toEqual([
      'bank/web-root',
      'shop/web-root',
    ])
    expect(await subjects('vm/web')).toEqual(['vm/bank/web', 'vm/shop/web'])
    expect(await subjects('vm/shop/web')).toEqual(['vm/shop/web'])
    expect(await subjects('vm/shop')).toEqual([])
  })

  it("does not delete a tenant's volume of the same name by deleting their own volume twice", async () => {
    await createVolume('scratch')
    await createVolume('scratch', 'shop')
    await call('DeleteVolume', { name: 'scratch' })
    await expect(call('DeleteVolume', { name: 'scratch' })).rejects.toMatchObject({
      code: 'NOT_FOUND',
    })
    expect(await names('Volumes', { nameFilter: 'scratch' })).toEqual(['shop/scratch'])
  })

  it("cannot delete another tenant's volume by a short name that used to refer to a now deleted volume", async () => {
    await using own = await startCluster()
    const create = (name: string) => own.call('CreateVolume', { name, spec: SIZE })
    for (const name of ['shop', 'bank']) {
      await own.call('CreateTenant', { name, spec: { quota: {} } })
    }

    for (const name of ['shop/before', 'bank/before', 'shop/after', 'shop/same', 'mine']) {
      await create(name)
    }

    for (const name of ['shop/before', 'after', 'same', 'mine']) {
      await own.call('DeleteVolume', { name })
    }

    for (const name of ['bank/after', 'shop/same', 'bank/mine']) await create(name)
    const records = [...(await own.records())]

    // Either is enough: events expire, and earlier releases stored no former names.
    for (const lost of ['event/', 'formerName/']) {
      await own.restart(new Map(records.filter(([key]) => !key.startsWith(lost))))

      for (const name of ['before', 'after']) {
        await expect(own.submit('DeleteVolume', { name })).rejects.toMatchObject({
          reason: 'ambiguous',
          message: `volume "${name}" is ambiguous: bank/${name}, shop/${name} (deleted)`,
        })
      }

      await expect(own.submit('DeleteVolume', { name: 'mine' })).rejects.toThrow('does not exist')

      const named = (...all: string[]) => ({ volumes: all.map((name) => ({ meta: { name } })) })
      expect(await own.submit('ListVolumes', {})).toMatchObject(
        named('bank/after', 'bank/before', 'bank/mine', 'same'),
      )
      expect(await own.submit('ListVolumes', {}, 'bank')).toMatchObject(
        named('after', 'before', 'mine'),
      )
    }
  })

  it('can filter by a tenant-qualified name', async () => {
    const where = ['meta.qualifiedName=shop/data']
    expect(await names('Volumes', { where })).toEqual(['shop/data'])
  })

  it("cannot attach one tenant's volume to another tenant's VM by using the volume's short name", async () => {
    await createVolume('keys', 'bank')
    const request = { ...vm('db', { disks: [{ name: 'a', volume: 'keys' }] }), tenant: 'lab' }
    await expect(call('CreateVirtualMachine', request)).rejects.toThrow(
      'volume "lab/keys" does not exist',
    )
  })
})

describe('nodes', () => {
  it('get device names that combine tenant and name, and short host names for guests', () => {
    const volumes = cluster.agents.flatMap(({ desired }) =>
      desired()!.replicas.map(({ volume }) => volume),
    )

    expect(volumes).toEqual(expect.arrayContaining(['shop--data', 'bank--data', 'shop--web-root']))

    const web = itemSpecs('machine').find((spec) => 'name' in spec && spec.name === 'shop--web')
    expect(web).toMatchObject({
      disks: [
        { volume: 'shop--web-root' },
        { volume: 'shop--data' },
        { files: { 'meta-data': expect.stringContaining('"local-hostname": "web"') } },
      ],
    })
    expect(itemSpecs('port')).toContainEqual(
      expect.objectContaining({ name: 'shop--web/eth0', hostnames: ['web', 'web.shop'] }),
    )
    expect(cluster.problems).toEqual([])
  })

  it('get the same desired state from incremental updates as from a full update', async () => {
    // "shop--a" sorts before "shop-a", but "shop/a" after it.
    for (const name of ['shop/a', 'shop-a']) {
      await call('CreateVolume', { name, spec: { ...SIZE, nodes: ['n0'] } })
    }

    expect(cluster.agents[0]!.desired()!.replicas).toEqual(
      deriveDesiredState(cluster.state, 'n0').replicas,
    )
  })

  it.each(['short', 'x'.repeat(63)])(
    "never get a second volume with the device name of the tenant's volume %s",
    async (name) => {
      await createVolume(name, 'shop')
      const flat = flatName(`shop/${name}`)
      await expect(createVolume(flat)).rejects.toMatchObject({ code: 'ALREADY_EXISTS' })
      expect(await call('GetVolume', { name: flat })).toMatchObject({ volume: { meta: { name } } })
    },
  )
})

describe('a shared network', () => {
  beforeAll(async () => {
    await call('CreateNetwork', network('common', '10.8.0'), 'lab')
    await call('CreateNetwork', network('common', '10.9.0', { sharedWithChildren: true }))
  })

  it("does not hide a tenant's existing network of the same name, and tenants cannot create a new one of that name", async () => {
    expect(await names('Networks', {}, 'lab')).toEqual(['/common', 'common'])
    await expect(call('CreateNetwork', network('common', '10.7.0'), 'shop')).rejects.toMatchObject({
      code: 'ALREADY_EXISTS',
    })
  })

  it('gives a short DNS name to the first VM when two tenants have VMs of the same name', async () => {
    await call('CreateVirtualMachine', vm('mail', nic('common')), 'shop')
    await call('CreateVirtualMachine', vm('mail', nic('/common')), 'lab')

    for (const hostnames of [['mail', 'mail.shop'], ['mail.lab']]) {
      expect(itemSpecs('port')).toContainEqual(
        expect.objectContaining({ name: `${hostnames[0]}/eth0`, hostnames }),
      )
    }
  })

  it('gives each tenant a private DNS domain, unless it shares names', async () => {
    async function domainsWith(shareNames: boolean): Promise<unknown[]> {
      const settings = { sharedWithChildren: true, domain: 'cloud.internal', shareNames }
      await call('UpdateNetwork', network('/common', '10.9.0', settings))
      const domains = itemSpecs('port').map((spec) => 'privateDomain' in spec && spec.privateDomain)
      return [...new Set(domains.filter(Boolean))]
    }

    const unguessable = expect.stringMatching(/^n\d+-[0-9a-f]{16}\.internal$/)
    expect(await domainsWith(false)).toEqual([unguessable, unguessable])
    expect(await domainsWith(true)).toEqual([])
  })
})

it('routers of two tenants can peer only by tenant-qualified names', async () => {
  const peersOf = (id: string) => cluster.state.table('router').get(id)!.status.connectedPeers
  await call('CreateRouter', { name: 'hub', spec: { peers: ['bank/hub', 'spoke'] } }, 'shop')
  await call('CreateRouter', { name: 'spoke', spec: { peers: ['shop/hub'] } }, 'lab')
  expect(peersOf('shop/hub')).toBeUndefined()
  await call('CreateRouter', { name: 'hub', spec: { peers: ['shop/hub'] } }, 'bank')
  await call('CreateRouter', { name: 'spoke', spec: { peers: ['hub'] } }, 'shop')
  expect(peersOf('shop/hub')).toEqual(['bank/hub', 'shop/spoke'])
})

it('every API field that is named after a tenant-owned kind is declared for tenant name resolution', () => {
  const methods = Object.keys(RULES).flatMap((method) => {
    try {
      return [typeOf(`keelson.v1.${method}Request`), typeOf(`keelson.v1.${method}Response`)]
    } catch {
      // Methods of agents and coordinators are in other packages.
      return []
    }
  })

  const types = new Set(methods)
  const undeclared: string[] = []
  for (const type of types) {
    for (const { localName, message, scalar } of type.fields) {
      if (message) types.add(message)

      const isName =
        scalar === ScalarType.STRING &&
        /(volume|snapshot|machine|network|router|subject)s?$/i.test(localName)
      if (isName && !NAME_FIELDS[type.name]?.[localName]) {
        undeclared.push(`${type.name}.${localName}`)
      }
    }
  }

  expect(undeclared.sort()).toEqual([
    'MachineReadings.foreignMachines',
    'NetworkSpec.physicalNetwork',
    'StateDifference.subject',
    'UserToken.oidcSubject',
  ])
})
