/** The life cycle of every kind. Each test continues from the one before. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { readText } from '../docs/markdown.ts'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { appliedKinds } from './kinds.ts'
import { startWebhook } from './webhook.ts'
import { createWorkspace, REQUIRED_PROVIDERS, type Workspace } from './workspace.ts'

const FIRST = REQUIRED_PROVIDERS + readText('test/opentofu/every-kind.tf')
const SECOND = FIRST.replace('default = 1', 'default = 2')

const started = new AsyncDisposableStack()
let cluster: Cluster
let tofu: Workspace
let emptyCluster: string

beforeAll(async () => {
  cluster = started.use(await startCluster())
  const { url } = started.use(await startWebhook())
  tofu = started.use(await createWorkspace({ KEELSON_CONFIG: cluster.config, TF_VAR_webhook: url }))
  emptyCluster = await cluster.ok('export')
})
afterAll(() => started.disposeAsync())

it('creates a resource of every kind, after which the plan shows no changes', async () => {
  await tofu.write(FIRST)
  await tofu.ok('apply')
  expect((await cluster.show('volume', 'shop/again')).status.phase).toBe('VOLUME_PHASE_READY')
  expect((await cluster.show('vm', 'shop/web')).spec.cloudInit).toMatchObject({
    sshKeys: [expect.any(String)],
    installGuestAgent: false,
  })
  expect((await cluster.show('backup-target', 'nas')).status.phase).toBe(
    'BACKUP_TARGET_PHASE_READY',
  )
  await tofu.expectNoChanges()
})

it("reads resources of every kind with both of the kind's data sources", async () => {
  await using reader = await createWorkspace({ KEELSON_CONFIG: cluster.config })
  const kinds = await appliedKinds()
  const blocks = kinds.map(({ type }) => {
    const list = `${type}${type.endsWith('s') ? 'es' : 's'}`
    return `data "${list}" "all" { where = ["meta.uid!="] }
      data "${type}" "one" { name = data.${list}.all.items[0].id }
      output "${type}" { value = { id = data.${type}.one.id, uid = data.${type}.one.uid } }\n`
  })

  await reader.write(REQUIRED_PROVIDERS + blocks.join(''))
  await reader.ok('apply')

  const { outputs } = JSON.parse(await reader.state())
  for (const { noun, type } of kinds) {
    const { id, uid } = outputs[type].value
    const [listed] = Object.values(JSON.parse(await cluster.ok(`${noun} list -o json`)))
    expect(listed).toContainEqual(
      expect.objectContaining({ meta: expect.objectContaining({ qualifiedName: id, uid }) }),
    )
  }
})

it('imports a resource of every kind without changing the cluster', async () => {
  const before = await cluster.ok('export')
  await tofu.forgetAndImport()

  const output = await tofu.ok('apply')

  // Only the state changes: it gains the node's arguments, and a default that is stored as unset.
  expect(output.match(/\S+(?= (will be updated|must be replaced|will be created))/g)).toEqual([
    'keelson_node.spare',
    'keelson_storage_class.gold',
  ])
  expect(await cluster.ok('export')).toBe(before)
  await tofu.expectNoChanges()
})

it('updates a resource of every kind in place', async () => {
  await tofu.write(SECOND)
  const output = await tofu.ok('apply')
  expect(output).toMatch(/0 added, \d+ changed, 0 destroyed/)

  for (const { type } of await appliedKinds()) {
    expect(output).toMatch(new RegExp(`${type}\\.\\S+: Modifications complete`))
  }

  expect((await cluster.show('vm', 'shop/web')).spec.compute.vcpus).toBe(2)
  expect((await cluster.show('volume', 'shop/web-root')).spec.sizeBytes).toBe(String(6 * 2 ** 30))
  expect((await cluster.show('network', 'shop/lan')).spec.domain ?? '').toBe('')
  await tofu.expectNoChanges()
})

it('assigns the same floating IP to a VM after OpenTofu has replaced the VM', async () => {
  const { spec, status } = await cluster.show('floating-ip', 'shop/www')
  expect(spec.virtualMachine).toBe('web')
  const output = await tofu.ok('apply -replace=keelson_virtual_machine.web')
  expect(output).toContain('1 added, 1 changed, 1 destroyed')
  expect(await cluster.show('floating-ip', 'shop/www')).toMatchObject({
    spec,
    status: { address: status.address },
  })
})

it('"tofu destroy" deletes the resources of every kind', async () => {
  await tofu.ok('destroy')
  expect(await cluster.ok('export')).toBe(emptyCluster)
})
