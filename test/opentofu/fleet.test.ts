/** The manual's example with 20 VMs. Each test continues from the one before. */
import { writeFile } from 'node:fs/promises'
import { ListVirtualMachinesResponse, type VirtualMachine } from '@keelson/shared/api'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { readText } from '../docs/markdown.ts'
import { startTwoCoordinators, type TwoCoordinators } from './two-coordinators.ts'
import { createWorkspace, type Workspace } from './workspace.ts'

const EXAMPLE = readText('docs/examples/opentofu/main.tf').replace('default = 2', 'default = 20')

const started = new AsyncDisposableStack()
let cluster: TwoCoordinators
let tofu: Workspace
let emptyCluster: string

async function listVms(): Promise<VirtualMachine[]> {
  const listed = JSON.parse(await cluster.ok('vm list -o json'))
  return ListVirtualMachinesResponse.fromJSON(listed).virtualMachines
}

beforeAll(async () => {
  cluster = started.use(await startTwoCoordinators())
  tofu = started.use(await createWorkspace({ KEELSON_CONFIG: cluster.config }))
  emptyCluster = await cluster.ok('export')
})
afterAll(() => started.disposeAsync())

it('applies a tenant, a network and 20 VMs while the leader is killed', async () => {
  // The first four VMs hold up the others until the leader is dead.
  const marker = `${cluster.config}.killed`
  const gate = `provisioner "local-exec" { command = "until [ -e ${marker} ]; do sleep 1; done" }`
  await tofu.write(EXAMPLE.replace('= var.vm_count', `$&\n${gate}`))

  async function killLeader(): Promise<void> {
    try {
      await expect.poll(listVms, { interval: 500 }).not.toEqual([])
      await cluster.killLeader()
    } finally {
      await writeFile(marker, '')
    }
  }

  const [output] = await Promise.all([tofu.ok('apply -parallelism=4'), killLeader()])
  expect(output).toContain('22 added, 0 changed, 0 destroyed')
  expect(await listVms()).toHaveLength(20)
  expect(new Set(JSON.parse(await tofu.state()).outputs.addresses.value).size).toBe(20)
  await tofu.expectNoChanges()
})

it('updates the 20 VMs without replacing them', async () => {
  const before = await listVms()
  await tofu.write(EXAMPLE.replace('default = 1', 'default = 2'))
  expect(await tofu.ok('apply')).toContain('0 added, 20 changed, 0 destroyed')
  expect(await listVms()).toMatchObject(
    before.map(({ meta }) => ({ meta: { uid: meta?.uid }, spec: { compute: { vcpus: 2 } } })),
  )
})

it("reverts drift, and ignores another tenant's resources with the same names", async () => {
  const before = await cluster.ok('export --tenant shop')
  await cluster.ok('vm update shop/web-0 --cpu 3')
  await cluster.ok('vm label shop/web-1 tier- debug=yes')
  await cluster.ok('vm stop shop/web-2')
  await cluster.ok('vm delete shop/web-3')
  await cluster.ok('network update shop/lan --dns 10.1.0.53')
  await cluster.ok('tenant create bank')
  await cluster.ok('network create bank/lan --subnet 10.2.0.0/24')
  await cluster.ok('volume create bank/web-4-root --size 1GiB')
  expect(await tofu.ok('apply')).toContain('1 added, 4 changed, 0 destroyed')
  await cluster.ok('volume delete bank/web-4-root')
  await cluster.ok('network delete bank/lan')
  await cluster.ok('tenant delete bank')

  const withShortNames = (text: string): string => text.replaceAll('shop/', '')
  expect(withShortNames(await cluster.ok('export --tenant shop'))).toBe(withShortNames(before))
})

it('imports all existing resources into a new OpenTofu state', async () => {
  await tofu.forgetAndImport()
  expect(await tofu.ok('apply')).toContain('22 imported, 0 added, 0 changed, 0 destroyed')
})

it('"tofu destroy" leaves no resource behind', async () => {
  expect(await tofu.ok('destroy')).toContain('22 destroyed')
  expect(await cluster.ok('export')).toBe(emptyCluster)
})
