/** A tenant exists only if a request created it, and has only the parent that the request named. */
import { tenantRequest } from '@keelson/coordinator/testing'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { EXTERNAL, network, vm } from './examples.ts'

const SIZE = { sizeBytes: 2 ** 20, replicas: 1 }
const KEY = { publicKey: `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}` }
const YEARLY = { action: 'SCHEDULE_ACTION_SNAPSHOT', keepLast: 1, cron: '0 0 1 7 *' }

function createWithoutParent(cluster: TestCluster, name: string, caller?: string): Promise<object> {
  return cluster.call('CreateTenant', { name, spec: { quota: {} } }, caller)
}

describe('a tenant that does not exist', () => {
  const tenant = 'blue-sky'
  let cluster: TestCluster

  beforeAll(async () => {
    cluster = await startCluster()
    const uplink = network('uplink', '203.0.113', { ...EXTERNAL, sharedWithChildren: true })
    await cluster.call('CreateNetwork', uplink)
    await cluster.call('CreateVolume', { name: 'base', spec: SIZE })
    await cluster.call('CreateSnapshot', { name: 'monday', volume: 'base' })
  })
  afterAll(() => cluster[Symbol.asyncDispose]())

  it.each<[string, object]>([
    ['CreateVolume', { name: 'a', tenant, spec: SIZE }],
    ['CreateVolume', { name: 'a', tenant, spec: SIZE, dryRun: true }],
    ['CreateVolume', { name: `${tenant}/a`, spec: SIZE }],
    ['CloneVolume', { name: 'a', tenant, volume: 'base' }],
    ['RestoreSnapshot', { volume: 'a', tenant, snapshot: 'monday' }],
    [
      'CreateImage',
      { name: 'a', tenant, spec: { url: 'https://images.invalid/os', sha256: 'a'.repeat(64) } },
    ],
    ['CreateVirtualMachine', { ...vm('a', {}), tenant }],
    ['CreateNetwork', { ...network('a', '10.1.0'), tenant }],
    ['CreateRouter', { name: 'a', tenant, spec: {} }],
    ['CreateSecurityGroup', { name: 'a', tenant, spec: {} }],
    ['CreateFloatingIp', { name: 'a', tenant, spec: { network: 'uplink' } }],
    ['CreateSshKey', { name: 'a', tenant, spec: KEY }],
    ['CreateSchedule', { name: 'a', tenant, spec: YEARLY }],
    ['CreateSchedule', { name: 'a', spec: { ...YEARLY, sourceTenants: [tenant] } }],
    ['CreateUserToken', { user: 'ada', role: 'ROLE_ADMIN', tenant }],
    ['SetPolicy', { policy: { scope: 'POLICY_SCOPE_TENANT', name: tenant } }],
  ])('gets nothing from %s %j', async (method, request) => {
    await expect(cluster.call(method, request)).rejects.toMatchObject({
      code: 'NOT_FOUND',
      message: 'tenant "blue-sky" does not exist',
      details: [expect.stringMatching(/keelson tenant create blue-sky --parent blue$/)],
    })

    await cluster.wait(2)
    expect(cluster.state.table('tenant').sortedIds()).toEqual(['root'])
  })
})

it('a new tenant names its parent, unless that is the tenant of the caller', async () => {
  await using cluster = await startCluster({ nodeCount: 1 })
  const unnamed = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('a child of "acme') }
  await createWithoutParent(cluster, 'acme')
  await expect(createWithoutParent(cluster, 'acme-logistics')).rejects.toMatchObject(unnamed)

  await createWithoutParent(cluster, 'acme-red', 'acme')
  await expect(createWithoutParent(cluster, 'acme-red-cross', 'acme')).rejects.toMatchObject(
    unnamed,
  )
  await expect(cluster.call('CreateTenant', tenantRequest('blue-sky'))).rejects.toThrow(
    'tenant "blue" does not exist',
  )

  // A setup script can run twice, and leaves no finding.
  for (const name of ['acme-logistics', 'acme', 'acme-logistics']) {
    await cluster.call('CreateTenant', tenantRequest(name))
  }

  expect(cluster.state.table('tenant').sortedIds()).toEqual([
    'acme',
    'acme-logistics',
    'acme-red',
    'root',
  ])
  expect(await cluster.findings()).not.toContainEqual(
    expect.objectContaining({ reason: 'ImplicitTenant' }),
  )
})

describe('in the data of an earlier release', () => {
  /** The volume of "blue-sky" and the key of "shpo" have no tenant, and "bank" was created. */
  async function startUpgraded(): Promise<TestCluster> {
    const cluster = await startCluster({ nodeCount: 1 })
    for (const name of ['bank', 'blue', 'blue-sky', 'shpo']) {
      await cluster.call('CreateTenant', tenantRequest(name))
    }

    await cluster.call('CreateVolume', { name: 'books', tenant: 'bank', spec: SIZE })
    await cluster.call('CreateVolume', { name: 'payroll', tenant: 'blue-sky', spec: SIZE })
    await cluster.call('CreateSshKey', { name: 'ada', tenant: 'shpo', spec: KEY })
    await restartWithout(cluster, /\btenant\/(blue|shpo)/)
    return cluster
  }

  async function restartWithout(cluster: TestCluster, lostKeys: RegExp): Promise<void> {
    const kept = [...(await cluster.records())].filter(([key]) => !lostKeys.test(key))
    const withoutOrigin = (text: string): string => text.replace(',"origin":"Created"', '')
    await cluster.restart(new Map(kept.map(([key, text]) => [key, withoutOrigin(text)])))
    await cluster.connect()
  }

  async function reported(cluster: TestCluster): Promise<readonly string[]> {
    const findings = await cluster.findings()
    const finding = findings.find(({ reason }) => reason === 'ImplicitTenant')
    return (finding as { subjects?: string[] } | undefined)?.subjects ?? []
  }

  it('implicit tenants are reported until they are confirmed or deleted', async () => {
    await using cluster = await startUpgraded()
    expect(cluster.state.table('tenant').get('bank')).not.toHaveProperty('origin')
    expect(await reported(cluster)).toEqual(['tenant/blue', 'tenant/blue-sky', 'tenant/shpo'])

    // Events expire.
    await restartWithout(cluster, /\bevent\//)
    expect(await reported(cluster)).toEqual(['tenant/blue', 'tenant/blue-sky', 'tenant/shpo'])

    await cluster.call('DeleteVolume', { name: 'blue-sky/payroll' })
    await cluster.call('UpdateTenant', { name: 'blue-sky', confirm: true })
    await cluster.call('DeleteSshKey', { name: 'shpo/ada' })
    await cluster.call('DeleteTenant', { name: 'shpo' })
    expect(await cluster.findings()).toContainEqual(
      expect.objectContaining({
        effect: expect.stringContaining('its tokens reach the resources of "blue-sky"'),
        command: 'keelson tenant confirm blue',
      }),
    )

    await cluster.call('UpdateTenant', { name: 'blue', confirm: true })
    await cluster.failOver()
    expect(await reported(cluster)).toEqual([])
  })

  it('a new customer cannot take the name of an implicit tenant', async () => {
    await using cluster = await startUpgraded()
    const taken = { code: 'ALREADY_EXISTS', message: expect.stringContaining('"blue-sky"') }
    await expect(createWithoutParent(cluster, 'blue')).rejects.toMatchObject(taken)

    await cluster.call('UpdateTenant', { name: 'blue', confirm: true })
    await expect(createWithoutParent(cluster, 'blue')).rejects.toMatchObject(taken)
    await createWithoutParent(cluster, 'bank')
  })
})
