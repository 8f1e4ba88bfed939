/** The plan of an estate says what its imports and starts then do. */
import { seededRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'

const MIB = 2 ** 20

interface Plan {
  readonly imports: readonly { name: string; node?: string; problem?: string; runsOut?: string }[]
  readonly brokenGuarantee?: string
  readonly toFit?: { readonly like?: readonly string[] }
  readonly toKeepReserve?: { readonly like?: readonly string[] }
}

/** VMs of many sizes, with about `meanMib` of memory and one or two disks of `diskMib`. */
function estate(count: number, meanMib: number, diskMib = 1, replicas = 2) {
  const rng = seededRng(count)
  return Array.from({ length: count }, (_, index) => ({
    name: `vm${index}`,
    labels: { 'import-source': rng.hex(8) },
    spec: {
      runPolicy: 'RUN_POLICY_HALTED',
      compute: { vcpus: 1, memoryBytes: Math.round(meanMib * (0.25 + 1.5 * rng.next())) * MIB },
      disks: ['root', 'data']
        .slice(0, 1 + (index % 2))
        .map((name) => ({ name, newVolume: { spec: { sizeBytes: diskMib * MIB, replicas } } })),
    },
  }))
}

const planOf = (cluster: TestCluster, imports: readonly object[], startEach = false) =>
  cluster.call('PlanImports', { imports, startEach }) as Promise<Plan>

/** Creates the VMs stopped and then starts them, as an import does. Returns those that run. */
async function place(cluster: TestCluster, vms: ReturnType<typeof estate>): Promise<string[]> {
  for (const vm of vms) await cluster.submit('CreateVirtualMachine', vm).catch(() => undefined)
  await cluster.settle()

  for (const { name } of vms) {
    const start = { name, runPolicy: 'RUN_POLICY_ALWAYS' }
    await cluster.submit('UpdateVirtualMachine', start).catch(() => undefined)
  }

  await cluster.settle()
  return vms
    .map(({ name }) => name)
    .filter((name) => cluster.state.virtualMachines.get(name)?.status.phase === 'Running')
}

const placedIn = ({ imports }: Plan) => imports.filter(({ node }) => node).map(({ name }) => name)

it('200 VMs that the plan accepts are then placed whole, and survive the loss of a node', async () => {
  await using cluster = await startCluster({ checked: false })
  const vms = estate(200, 512)
  const { revision } = cluster.state

  const plan = await planOf(cluster, vms)
  expect(plan.imports.filter(({ problem }) => problem)).toEqual([])
  expect([plan.brokenGuarantee, plan.toFit?.like, plan.toKeepReserve?.like].flat().join('')).toBe(
    '',
  )
  expect(cluster.state.revision).toBe(revision)

  expect(await place(cluster, vms)).toHaveLength(200)

  const guarantees = [{ mode: 'GUARANTEE_MODE_WARN' }]
  expect(await cluster.call('VerifyGuarantees', { guarantees })).toMatchObject({ allHold: true })
})

it('200 VMs that fit one by one but not together are refused, as they then are', async () => {
  await using cluster = await startCluster({ checked: false })
  const vms = estate(200, 3_000)

  const plan = await planOf(cluster, vms)
  const refused = plan.imports.filter(({ problem }) => problem)
  expect(new Set(refused.map(({ runsOut }) => runsOut))).toEqual(new Set(['memory']))
  expect(await place(cluster, vms)).toEqual(placedIn(plan))
})

it('as many more nodes as the plan names are enough for VMs that start at once, and one less is not', async () => {
  await using cluster = await startCluster({ checked: false })
  const vms = estate(50, 12_000)
  const { toFit, toKeepReserve } = await planOf(cluster, vms, true)
  const needed = cluster.agents.length + toFit!.like!.length
  expect(toKeepReserve!.like!.length).toBeGreaterThan(toFit!.like!.length)

  for (const nodeCount of [needed - 1, needed]) {
    await using larger = await startCluster({ checked: false, nodeCount })
    let running = 0
    for (const vm of vms) running += (await place(larger, [vm])).length

    expect(running === vms.length, `${nodeCount} nodes`).toBe(nodeCount === needed)
  }
})

it('says that the reserve is missing for VMs that fit', async () => {
  await using cluster = await startCluster({ checked: false })
  const plan = await planOf(cluster, estate(26, 16_000, 1, 3), true)

  expect(placedIn(plan)).toHaveLength(26)
  expect(plan.brokenGuarantee).toContain('memory')
  expect(plan.toKeepReserve!.like!.length).toBeGreaterThan(0)
})

it('counts replicas against the pools, and the stopped VMs of an earlier import against memory', async () => {
  await using cluster = await startCluster({ checked: false })
  const { totalBytes } = [...cluster.state.pools.values()][0]!.status
  const full = await planOf(cluster, estate(20, 128, Math.floor(totalBytes / MIB / 10), 3))
  expect(full.imports.at(-1)).toMatchObject({ runsOut: 'space' })

  const large = estate(5, 1, 1, 4).map((vm) => ({
    ...vm,
    spec: { ...vm.spec, compute: { vcpus: 1, memoryBytes: 100_000 * MIB } },
  }))

  await cluster.call('CreateVirtualMachine', large[0]!)
  expect(placedIn(await planOf(cluster, [{ name: 'vm0' }, ...large.slice(1)]))).toEqual([
    'vm0',
    'vm1',
    'vm2',
    'vm3',
  ])
})

it('names a quota and an invalid VM, for which it asks for no nodes', async () => {
  await using cluster = await startCluster({ checked: false })
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: { virtualMachines: 1 } } })

  const vms = estate(2, 128).map((vm) => ({ ...vm, name: `shop/${vm.name}`, tenant: 'shop' }))
  const { imports, toFit } = await planOf(cluster, [...vms, { name: 'bad' }])
  expect(imports.map(({ problem = '' }) => problem)).toEqual([
    '',
    expect.stringContaining('quota'),
    expect.stringContaining('spec'),
  ])
  expect(toFit?.like ?? []).toEqual([])
})
