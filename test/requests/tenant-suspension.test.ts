/** Suspension, as the tenant's tokens and its nodes see it. */
import { tenantRequest } from '@keelson/coordinator/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { isRead } from '../../coordinator/src/api/roles.ts'
import { RULES } from '../../coordinator/src/api/tenancy/rules.ts'
import { type Call, startCluster, type TestCluster } from './cluster.ts'
import { network, nic, vm } from './examples.ts'

const SHOP = { name: 'shop' }
const SIZE = { sizeBytes: 2 ** 20, replicas: 2 }
const SUSPENDED = { code: 'PERMISSION_DENIED', reason: 'suspended' }

let cluster: TestCluster
const call: Call = (...args) => cluster.call(...args)

beforeAll(async () => {
  cluster = await startCluster()

  for (const name of ['shop', 'shop-dev', 'bank']) {
    await call('CreateTenant', tenantRequest(name))
    await call('CreateNetwork', network('lan', '10.1.0'), name)
    const disks = [{ name: 'root', newVolume: { spec: SIZE } }]
    await call('CreateVirtualMachine', vm('web', { ...nic('lan'), disks }), name)
  }

  await call('CreateVirtualMachine', vm('off', { runPolicy: 'RUN_POLICY_HALTED' }), 'shop')
})
afterAll(() => cluster[Symbol.asyncDispose]())

async function runningVms(): Promise<string[]> {
  await cluster.wait(12)
  const { agents, state } = cluster
  return state.virtualMachines
    .sortedIds()
    .filter((name) =>
      agents.some(({ guests }) => guests.has(state.virtualMachines.get(name)!.meta.uid)),
    )
}

it('suspending a tenant closes its open VM console, and leaves its VMs running', async () => {
  const session = (await call(
    'OpenConsole',
    { virtualMachine: 'web' },
    'shop-dev',
  )) as AsyncIterator<object>

  await session.next()

  const closed = expect(session.next()).rejects.toMatchObject(SUSPENDED)
  await call('SuspendTenant', { ...SHOP, reason: 'unpaid' })
  await closed
  expect(await runningVms()).toHaveLength(3)
})

it("allows only read methods for a token of a suspended tenant's descendant", async () => {
  const methods = Object.keys(RULES).filter((one) => typeof RULES[one] !== 'string' && !isRead(one))
  expect(methods).toContain('DeleteVolume')

  for (const method of methods) {
    const attempt = cluster
      .submit(method, { kind: 'vm' }, 'shop-dev')
      .then((answer) => (answer as Partial<AsyncIterator<object>>).next?.())

    await expect(attempt, method).rejects.toMatchObject(SUSPENDED)
  }

  await expect(call('ResumeTenant', SHOP, 'shop')).rejects.toThrow('cluster-wide token')
  await expect(call('ResumeTenant', { name: 'shop-dev' })).rejects.toThrow('its ancestor "shop"')
  await call('UpdateTenant', {
    ...SHOP,
    updateMask: 'quota.volumes',
    specPatch: { quota: { volumes: 9 } },
  })
  expect(await call('GetTenant', { name: 'shop-dev' }, 'shop-dev')).toMatchObject({
    tenant: { status: { suspension: { tenant: 'shop', reason: 'unpaid' } } },
  })
  await call('CreateVolume', { name: 'data', spec: SIZE }, 'bank')
})

it("suspending a tenant pauses its schedules, but not the administrator's", async () => {
  const spec = { action: 'SCHEDULE_ACTION_SNAPSHOT', keepLast: 1, cron: '* * * * *' }
  await call('CreateSchedule', { name: 'own', tenant: 'shop', spec })
  await call('CreateSchedule', { name: 'all', spec: { ...spec, sourceTenants: ['shop'] } })
  await cluster.wait(70)

  const schedules = cluster.state.table('schedule')
  expect(schedules.get('shop/own')!.status.lastRun).toBeUndefined()
  expect(schedules.get('all')!.status.lastRun).toMatchObject({ succeeded: 2 })
  for (const name of ['own', 'all']) await call('DeleteSchedule', { name })
})

it("keeps a suspended tenant's VMs stopped through a leader change and a move, and on resume starts those that were running", async () => {
  const before = await runningVms()
  const { spec } = cluster.state.virtualMachines.get('shop/web')!
  await call('SuspendTenant', { ...SHOP, stopVms: true })
  expect(await runningVms()).toEqual(['bank/web'])
  await cluster.failOver()
  await call('MoveVirtualMachine', { name: 'shop/web' })
  await expect(
    call('UpdateVirtualMachine', { name: 'off', runPolicy: 'RUN_POLICY_ALWAYS' }),
  ).rejects.toThrow('tenant "shop" is suspended')
  expect(await runningVms()).toEqual(['bank/web'])
  expect(cluster.state.virtualMachines.get('shop/web')).toMatchObject({
    spec,
    status: { phase: 'Stopped', targetNode: '' },
  })
  await call('ResumeTenant', SHOP)
  expect(await runningVms()).toEqual(before)
  await call('CreateVolume', { name: 'data', spec: SIZE }, 'shop-dev')
  expect(cluster.problems).toEqual([])
})

it("keeps a suspended tenant's finished run-once VM assigned to its node, so that the VM does not run again", async () => {
  const agent = cluster.agents[0]!
  const job = vm('job', { runPolicy: 'RUN_POLICY_ONCE', rules: { nodes: [agent.node] } })
  await call('CreateVirtualMachine', { ...job, tenant: 'shop' })
  agent.setStatus('machine', { state: 'Stopped' })
  await cluster.settle()
  await call('SuspendTenant', { ...SHOP, stopVms: true })
  await cluster.wait(12)

  const { uid } = cluster.state.virtualMachines.get('shop/job')!.meta
  expect(agent.desired()!.items).toContainEqual(expect.objectContaining({ uid, intent: 'Present' }))
})
