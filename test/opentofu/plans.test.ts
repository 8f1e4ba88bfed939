/** A plan that passes can be applied, and deletes only the data that it names. */
import { seededRng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { readText } from '../docs/markdown.ts'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { createWorkspace, REQUIRED_PROVIDERS, type Workspace } from './workspace.ts'

const SEED = Number(process.env.SEED ?? 1)
const STEPS = Number(process.env.STEPS ?? 20)

/** The variables of plans.tf. The first value of each is the initial one. */
const CHOICES = {
  quota: [0, 64, 128],
  tenant_source: ['resource', 'data'],
  image: [1, 2],
  label: ['a', 'b', 'c'],
  domain: ['a.example', 'b.example'],
  vcpus: [1, 2],
  memory: ['1GiB', '1G', '2048M'],
  notes: ['', 'Orders', 'Büro 1.10'],
  root_gib: [3, 4, 5],
  spare_name: ['spare', 'renamed', 'Invalid'],
  spare_gib: [1, 2, 3],
  spare_replicas: [1, 2],
  is_protected: [false, true],
  is_kept: [true, false],
  computed: ['none', 'spare_name', 'spare_replicas', 'vcpus', 'label', 'notes'],
}

const VM = 'keelson_virtual_machine.db'
const SPARE = 'keelson_volume.spare'

type Variables = Partial<Record<keyof typeof CHOICES, boolean | number | string>>

const started = new AsyncDisposableStack()
let cluster: Cluster
let tofu: Workspace
let applied: Variables = Object.fromEntries(
  Object.entries(CHOICES).map(([name, values]) => [name, values[0]]),
)

/** The UID of each volume, by name. */
async function volumes(): Promise<Map<string, string>> {
  const list: { volumes?: { meta: { qualifiedName: string; uid: string } }[] } = JSON.parse(
    await cluster.ok('volume list -o json'),
  )

  const all = (list.volumes ?? []).map(({ meta }) => [meta.qualifiedName, meta.uid] as const)
  return new Map(all.filter(([name]) => name.startsWith('shop/')))
}

/** Plans a change, and applies it if the plan passes. Returns the plan's errors otherwise. */
async function attempt(change: Variables, replace?: string): Promise<string> {
  const wanted = { ...applied, ...change }
  const what = `seed ${SEED}: ${JSON.stringify({ applied, change, replace })}`
  const locals = `locals {\nv = ${JSON.stringify(wanted)}\n}\n`
  await tofu.write(REQUIRED_PROVIDERS + locals + readText('test/opentofu/plans.tf'))

  const before = await volumes()
  const plan = await tofu.run(`plan -out=saved ${replace ? `-replace=${replace}` : ''}`)
  if (plan.code !== 0) {
    expect(plan.stderr, what).toMatch(/Error: (Cannot (change|create)|Keelson would refuse)/)
    return plan.stderr.replace(/\s+/g, ' ')
  }

  if (replace !== VM) expect(plan.stdout, what).not.toContain('provisioning must be replaced')

  expect(await tofu.run('apply saved'), what).toMatchObject({ code: 0, stderr: '' })
  await tofu.expectNoChanges()

  const after = await volumes()
  for (const [name, uid] of before) {
    if (after.get(name) === uid) continue

    const owner = name.startsWith('shop/db-') ? VM : SPARE
    const isRenamed = owner === SPARE && wanted.spare_name !== applied.spare_name
    expect(replace === owner || isRenamed, `${name} was deleted; ${what}`).toBe(true)
    expect(plan.stdout, what).toMatch(new RegExp(`${owner} (must|will) be replaced`))
  }

  applied = wanted
  return ''
}

beforeAll(async () => {
  cluster = started.use(await startCluster())

  for (const rack of 'abc') {
    await cluster.ok(`pool create local --node sim-${rack}-01 --kind FILE_THIN --path /pool`)
  }

  tofu = started.use(await createWorkspace({ KEELSON_CONFIG: cluster.config }))

  expect(await attempt({})).toBe('')
  expect((await volumes()).size).toBe(3)
})
afterAll(() => started.disposeAsync())

it.each<[string, Variables, string?]>([
  ['tenant is not known until apply', { quota: 64, tenant_source: 'data' }],
  ['name is not known until apply', { computed: 'spare_name' }],
  ['disks[0].new_volume.spec.image is not known until apply', { image: 2 }],
  ['volume "db-data" outlives the old VM', {}, VM],
  ['cannot shrink', { computed: 'vcpus', root_gib: 2.5 }],
  ['"Invalid"', { spare_name: 'Invalid' }],
])('the plan fails with: %s', async (message, change, replace) => {
  expect(await attempt(change, replace)).toContain(message)
})

it('does not replace a VM whose new volume has the name of a detached one', async () => {
  await using own = await createWorkspace({ KEELSON_CONFIG: cluster.config })
  const write = (...disks: string[]) =>
    own.write(`${REQUIRED_PROVIDERS}
      resource "keelson_virtual_machine" "git" {
        name       = "git"
        run_policy = "halted"
        compute    = { vcpus = 1, memory_bytes = "1GiB" }
        disks      = [for name in ${JSON.stringify(disks)} : {
          name = name, new_volume = { spec = { size_bytes = "1GiB" } }
        }]
      }`)

  for (const disks of [['root', 'logs'], ['root']]) {
    await write(...disks)
    expect(await own.run('apply -auto-approve')).toMatchObject({ code: 0, stderr: '' })
  }

  await write('root', 'logs')
  const { code, stderr } = await own.run('plan -replace=keelson_virtual_machine.git')
  expect([code, stderr]).toEqual([1, expect.stringContaining('"git-logs" outlives the old VM')])
})

it("the plan for a VM update shows the VM's address as a known value", async () => {
  expect(await attempt({ label: 'b', vcpus: 2, computed: 'vcpus' })).toBe('')
})

it('sets and removes a description and display name', async () => {
  for (const notes of ['Orders', '']) {
    expect(await attempt({ notes, memory: '1G' })).toBe('')

    const { description = '', displayName = '' } = (await cluster.show('vm', 'shop/db')).spec
    expect([description, displayName]).toEqual([notes, notes])
  }
})

it("the plan checks the sum of all new resources against the quota and the cluster's capacity", async () => {
  await using own = await createWorkspace({ KEELSON_CONFIG: cluster.config })
  const write = (quotaGib: number, count: number, size = '2GiB') =>
    own.write(`${REQUIRED_PROVIDERS}
      resource "keelson_tenant" "lab" {
        name  = "lab"
        quota = { storage_bytes = "${quotaGib}GiB" }
      }
      resource "keelson_volume" "data" {
        count      = ${count}
        name       = "data-\${count.index}"
        tenant     = keelson_tenant.lab.name
        size_bytes = "${size}"
        replicas   = 1
      }`)

  async function expectRefusal(message: RegExp): Promise<void> {
    const { code, stderr } = await own.run('plan')
    expect(stderr.replace(/\s+/g, ' ')).toMatch(message)
    expect(code).toBe(1)
  }

  // Each volume fits alone, and the tenant does not exist yet.
  await write(5, 3)
  await expectRefusal(/Error: Keelson would refuse this change .* quota/)

  await write(5, 2)
  await own.ok('apply')

  // The third fits only because the same plan raises the quota.
  await write(7, 3)
  expect(await own.ok('apply')).not.toContain('Warning')

  await write(2 ** 20, 1, '500TiB')
  await expectRefusal(/Error: Keelson would refuse this change .* pool/)
})

it('every accepted plan of random changes can be applied, and deletes only the data that the plan names', async () => {
  const rng = seededRng(SEED)
  const pick = <T>(values: readonly T[]): T => values[Math.floor(rng.next() * values.length)]!
  let passed = 0

  for (let step = 0; step < STEPS; step++) {
    const chosen = [pick(Object.entries(CHOICES)), pick(Object.entries(CHOICES))]
    const change = Object.fromEntries(chosen.map(([name, values]) => [name, pick<unknown>(values)]))
    const replace = pick([VM, SPARE, undefined, undefined, undefined])
    if ((await attempt(change, replace)) === '') passed++
  }

  expect(passed).toBeGreaterThan(STEPS / 5)
})
