/** What the provider does with data, secrets, other people's resources and bad input. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest'
import { ROOT } from '../docs/markdown.ts'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { startWebhook } from './webhook.ts'
import { createWorkspace, REQUIRED_PROVIDERS, type Workspace } from './workspace.ts'

const SMALL = 'compute = { vcpus = 1, memory_bytes = "1GiB" }'

let cluster: Cluster
let tofu: Workspace

const write = (...blocks: string[]): Promise<void> =>
  tofu.write(REQUIRED_PROVIDERS + blocks.join('\n'))

const resource = (type: string, name: string, ...lines: string[]): string =>
  `resource "keelson_${type}" "it" {\nname = "${name}"\n${lines.join('\n')}\n}`

const uidOf = async (noun: string, name: string): Promise<string> =>
  (await cluster.show(noun, name)).meta.uid

beforeAll(async () => {
  cluster = await startCluster()

  for (const rack of 'abc') {
    await cluster.ok(`pool create local --node sim-${rack}-01 --kind FILE_THIN --path /pool`)
  }
})
afterAll(() => cluster?.[Symbol.asyncDispose]())
beforeEach(async () => {
  tofu = await createWorkspace({ KEELSON_CONFIG: cluster.config })
})
afterEach(() => tofu?.[Symbol.asyncDispose]())

it('replaces a volume only for a new name or on request', async () => {
  await write(resource('volume', 'db', 'size_bytes = "1GiB"', 'replicas = 2'))
  await tofu.ok('apply')
  await cluster.ok('volume replica add db')
  expect(await tofu.refused('apply')).toContain('replicas is 3, and cannot be changed in place')
  await write(resource('volume', 'db', 'size_bytes = "1024MiB"'))
  await tofu.expectNoChanges()
  await write(resource('volume', 'db', 'size_bytes = "1MiB"'))
  expect(await tofu.refused('plan')).toContain('cannot shrink')
  await write(resource('volume', 'renamed', 'size_bytes = "1GiB"'))
  expect(await tofu.ok('plan')).toContain('Replacing volume "/db" cannot be undone')

  await write(resource('volume', 'db', 'size_bytes = "1GiB"', 'replicas = 1'))
  await tofu.ok('taint keelson_volume.it')
  await cluster.ok('volume protection enable db')
  expect(await tofu.refused('apply')).toContain('protect')
  await cluster.ok('volume protection disable db')
  await tofu.ok('apply')
  expect((await cluster.show('volume', 'db')).spec.replicas).toBe(1)
})

it('neither deletes nor adopts a volume that someone else created with the same name', async () => {
  await write(resource('volume', 'logs', 'size_bytes = "1GiB"'))
  await tofu.ok('apply')
  await tofu.ok('plan -destroy -out=saved')
  await cluster.ok('volume delete logs')
  await cluster.ok('volume create logs --size 1GiB')

  const uid = await uidOf('volume', 'logs')
  await tofu.ok('apply saved')
  expect(await tofu.refused('apply')).toContain('volume "/logs" already exists; import it')
  expect(await uidOf('volume', 'logs')).toBe(uid)

  await write(resource('volume', 'twice', 'count = 2', 'size_bytes = "1GiB"'))
  expect(await tofu.refused('apply')).toContain('defines volume "/twice" more than once')
})

it('OpenTofu does not replace a VM that is migrated, imported, and then given a new disk and new user data', async () => {
  const root = '{ name = "root", new_volume = { spec = { size_bytes = "1GiB", replicas = 3 } } }'
  await write(resource('virtual_machine', 'app', SMALL, `disks = [${root}]`))
  await tofu.ok('apply')

  const { meta, status } = await cluster.show('vm', 'app')
  await cluster.ok('vm migrate app')
  expect((await cluster.show('vm', 'app')).status.node).not.toBe(status.node)
  await tofu.expectNoChanges()

  await tofu.forgetAndImport()

  const extended = [
    resource('volume', 'extra', 'size_bytes = "1GiB"', 'replicas = 3'),
    resource(
      'virtual_machine',
      'app',
      SMALL,
      `disks = [${root}, { name = "extra", volume = keelson_volume.it.id }]`,
      'cloud_init = { user_data = "#!/bin/sh" }',
    ),
  ].join('\n')

  await write(extended)
  await tofu.ok('plan -out=saved')

  // A change between plan and apply survives.
  await cluster.ok('vm update app --cpu 2')
  await tofu.ok('apply saved')
  expect(await cluster.show('vm', 'app')).toMatchObject({
    meta: { uid: meta.uid },
    spec: {
      compute: { vcpus: 2 },
      disks: [{ name: 'root' }, { volume: 'extra' }],
      cloudInit: { userData: '#!/bin/sh' },
    },
  })
  await write(extended.replace('replicas = 3 }', 'replicas = 2 }'))
  expect(await tofu.refused('plan')).toContain('disks[0].new_volume.spec.replicas is 3')
})

it("with a tenant's token, OpenTofu creates and updates resources, and plans to replace a schedule whose action changes", async () => {
  await cluster.ok('tenant create shop')
  await cluster.ok('volume create /web-root --size 1GiB')

  const created = await cluster.ok(
    'cluster token create --user ci --role admin --tenant shop -o json',
  )

  const blocks = (scale: number): string[] => [
    `provider "keelson" { token = "${JSON.parse(created).token}\\r\\n" }`,
    resource('network', 'lan', 'subnets = [{ cidr = "10.1.0.0/24" }]'),
    resource(
      'schedule',
      'daily',
      'action = "snapshot"',
      'cron = "@yearly"',
      `keep_last = ${scale}`,
    ),
    resource(
      'virtual_machine',
      'web',
      SMALL,
      `disks = [{ name = "root", new_volume = { spec = { size_bytes = "${scale}GiB" } } }]`,
      'interfaces = [{ name = "eth0", network = keelson_network.it.name }]',
    ),
  ]

  await write(...blocks(1))
  await tofu.ok('apply')
  await write(...blocks(2))
  await tofu.ok('apply')
  await tofu.expectNoChanges()
  expect((await cluster.show('volume', 'shop/web-root')).spec.sizeBytes).toBe(String(2 ** 31))
  await write(blocks(2).join('\n').replace('"snapshot"', '"backup"\ntarget = "nas"'))
  expect(await tofu.plan()).toEqual({ 'keelson_schedule.it': 'replace' })
  await tofu.ok('destroy')
  await cluster.ok('tenant delete shop')
  expect((await cluster.show('volume', '/web-root')).spec.sizeBytes).toBe(String(2 ** 30))
})

it('sends and rotates a secret without storing or printing it', async () => {
  await using webhook = await startWebhook()

  for (const version of [1, 2]) {
    const secret = `secret_path_wo = "/hunter${version}"\nsecrets_wo_version = ${version}`
    await write(
      resource('notification_target', 'chat', `url = "${webhook.url}"`, 'format = "slack"', secret),
    )
    expect((await tofu.ok('apply')) + (await tofu.state())).not.toContain('hunter')
    await cluster.ok('notification-target test chat')
    expect(webhook.paths.at(-1)).toBe(`/hunter${version}`)
  }

  await tofu.expectNoChanges()
  await tofu.ok('destroy')
})

it("leaves a VM's SMBIOS UUID and sector size unchanged if the configuration omits them, but applies explicit values", async () => {
  const uuid = crypto.randomUUID()

  async function applied(vm: string, disk: string): Promise<unknown[]> {
    const disks = `disks = [{ name = "root", new_volume = { spec = { size_bytes = "1GiB" } }, ${disk} }]`
    await write(resource('virtual_machine', 'moved', SMALL, disks, vm))
    await tofu.ok('apply')
    await tofu.expectNoChanges()

    const { spec } = await cluster.show('vm', 'moved')
    return [spec.smbiosUuid, spec.disks[0].sectorSizeBytes]
  }

  await applied(`smbios_uuid = "${uuid.toUpperCase()}"`, 'sector_size_bytes = 4096')
  expect(await applied('', 'bus = "scsi"')).toEqual([uuid, 4096])
  expect(await applied('smbios_uuid = ""', 'sector_size_bytes = 512')).toEqual(['', 512])
})

it('refuses to plan the import of a VM until every part of its compute argument is known', async () => {
  await cluster.ok('vm create spelled --cpu 1 --memory 1GiB')
  await write(
    'import {\nto = keelson_virtual_machine.it\nid = "spelled"\n}',
    'resource "terraform_data" "cpus" { input = 1 }',
    resource(
      'virtual_machine',
      'spelled',
      'compute = { vcpus = terraform_data.cpus.output, memory_bytes = "1024MiB" }',
    ),
  )
  expect(await tofu.refused('plan')).toContain('a part of compute is not known until apply')

  await tofu.ok('apply -target=terraform_data.cpus')
  expect(await tofu.ok('apply')).toContain('1 imported, 0 added, 0 changed')
  await tofu.expectNoChanges()
})

it('generates a configuration that matches an existing VM', async () => {
  await cluster.ok('vm create old --cpu 2 --memory 2GiB --disk 1GiB --label a=b')
  await write('import {\nto = keelson_virtual_machine.old\nid = "old"\n}')
  await tofu.ok('plan -generate-config-out=generated.tf')
  expect(await tofu.ok('apply')).toContain('1 imported, 0 added, 0 changed, 0 destroyed')
})

it('explains invalid arguments and credentials', async () => {
  await write(resource('volume', 'a/b', 'size_bytes = "big"', 'tie_breaker_mode = "x"'))
  const errors = await tofu.refused('validate')
  expect(errors).toContain('A name has no slash')
  expect(errors).toContain('size_bytes: "big" is not a size')
  expect(errors).toContain('tie_breaker_mode: "x" is not one of: auto, never')

  for (const [argument, message] of [
    [`ca_certificate = file("${ROOT}/test/e2e/foreign-ca.pem")`, 'signed by unknown authority'],
    ['token = "wrong"', 'Cannot call Keelson'],
    ['context = "other"', 'has no context "other"'],
  ]) {
    await write(`provider "keelson" { ${argument} }`, resource('tenant', 'bank'))
    expect(await tofu.refused('plan')).toContain(message)
  }
})
