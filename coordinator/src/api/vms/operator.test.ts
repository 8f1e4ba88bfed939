import { beforeAll, expect, it } from 'vitest'
import { isOfferedInConsole, mayCall } from '../roles.ts'
import { type Cluster, startCluster } from '../tenancy/fixture.ts'

const OPERATOR = { role: 'operator', tenant: 'shop' } as const
const spec = { compute: { vcpus: 1, memoryBytes: 2 ** 30 } }
const STOP = { runPolicy: 'RUN_POLICY_HALTED' }

let cluster: Cluster
const update = (fields: object) =>
  cluster.ask('UpdateVirtualMachine', { name: 'web', ...fields }, OPERATOR)

beforeAll(async () => {
  cluster = await startCluster()

  for (const tenant of ['shop', 'bank']) {
    await cluster.ask('CreateTenant', { name: tenant, spec: { quota: {} } })
    await cluster.ask('CreateVirtualMachine', { name: 'web', spec }, { tenant })
  }
})

it.each(['RUN_POLICY_HALTED', 'RUN_POLICY_ALWAYS'])(
  "a user with the operator role can set a VM's run policy to %s",
  async (runPolicy) => {
    expect(await update({ runPolicy })).toMatchObject({ virtualMachine: { spec: { runPolicy } } })
  },
)

it.each([
  { spec, expectedResourceVersion: 1 },
  { runPolicy: 'RUN_POLICY_MANUAL' },
  { ...STOP, spec },
  { ...STOP, setLabels: { backup: 'no' } },
  { ...STOP, removeLabels: ['backup'] },
])('a user with the operator role cannot update a VM with %j', async (fields) => {
  await expect(update(fields)).rejects.toThrow('editing one needs the role admin')
})

it("a user with the operator role cannot stop another tenant's VM", async () => {
  await expect(update({ ...STOP, name: 'bank/web' })).rejects.toMatchObject({ code: 'NOT_FOUND' })
})

it('a user with the operator role cannot call an API method that destroys data', () => {
  const destructive = cluster.methods.filter((name) =>
    /Delete|Reinstall|Remove|Rollback|Wipe/.test(name),
  )

  expect(destructive).toContain('RollbackVirtualMachine')
  expect(destructive.filter((name) => mayCall('operator', name))).toEqual([])
})

it("the web console offers the operator role a VM's power buttons, but no editing", () => {
  expect(isOfferedInConsole('operator', 'PowerVirtualMachine')).toBe(true)
  expect(isOfferedInConsole('operator', 'UpdateVirtualMachine')).toBe(false)
})
