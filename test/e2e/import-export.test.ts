/** A tenant moves disks in and out through a real coordinator and agent. */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { globSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { runCli } from '../../cli/src/app/index.ts'
import {
  descriptor,
  item,
  packOva,
  streamOptimizedVmdk,
} from '../../cli/src/commands/vm/import/fixture.ts'
import { createTestTerminal, type Outcome } from '../../cli/src/testing/index.ts'
import { until } from '../programs/index.ts'
import { type EndToEnd, poolDirectory, startEndToEnd } from './cluster.ts'

const MIB = 2 ** 20
const ADMIN = ''
/** Without a partition table, as data disks often are. */
const DISK = Buffer.concat([randomBytes(3 * MIB), Buffer.alloc(12 * MIB), randomBytes(MIB)])

let cluster: EndToEnd
let shop: string
let vmdk: Buffer
const path = (name: string): string => join(cluster.directory, name)
const uploadedFiles = (): string[] => globSync(path('coordinator/images/tenants/*/*'))

async function run(line: string, token = shop): Promise<Outcome> {
  const env = { KEELSON_CONFIG: path('config.yaml'), ...(token && { KEELSON_TOKEN: token }) }
  const terminal = createTestTerminal({ directory: cluster.directory, env })
  return {
    code: await runCli([...line.split(' '), '--timeout', '5m'], terminal),
    ...terminal.output,
  }
}

async function ok(line: string, token = shop): Promise<string> {
  const { code, stderr, stdout } = await run(line, token)
  expect(code, `${line}\n${stderr}`).toBe(0)
  return stdout
}

async function expectDisk(volume: string): Promise<void> {
  const { file, sizeBytes } = JSON.parse(await ok(`volume export ${volume} -o json`))
  execFileSync('qemu-img', ['check', file])
  execFileSync('qemu-img', ['compare', '-f', 'qcow2', '-F', 'raw', file, path('disk.raw')])
  expect(Number(sizeBytes)).toBeLessThan(5 * MIB)
}

beforeAll(async () => {
  // The VMs stay halted. With this engine and label, placement needs neither libvirt nor KVM.
  cluster = await startEndToEnd(undefined, ['--label', 'machine.keelson.io/emulation=true'])
  await ok('cluster settings set vm.engine=KubeVirt', ADMIN)

  const pool = await poolDirectory(cluster, 'pool')
  await ok(`pool create main --node ${cluster.node} --kind FILE_THIN --path ${pool}`, ADMIN)
  await ok('tenant create shop --storage 100MiB', ADMIN)
  shop = JSON.parse(
    await ok('cluster token create --user ada --role admin --tenant shop -o json', ADMIN),
  ).token
  writeFileSync(path('disk.raw'), DISK)
  vmdk = streamOptimizedVmdk(path('disk.raw'))
  packOva(path('erp.ova'), { 'vm.ovf': descriptor(16), 'disk.vmdk': vmdk })
  await until("the node's inventory and capabilities", async () => {
    const node = await ok(`node show ${cluster.node} -o json`, ADMIN)
    const { code } = await run('vm import erp --from erp.ova --dry-run')
    return (node.includes('"image"') && code === 0) || undefined
  })
})
afterAll(() => cluster?.[Symbol.asyncDispose]())

const pack = (files: Readonly<Record<string, string | Buffer>>): string =>
  packOva(path('bad.ova'), { 'vm.ovf': descriptor(16), 'disk.vmdk': vmdk, ...files })

it.each<[string, () => unknown]>([
  ['bad.ova is truncated: disk.vmdk lacks', () => truncateSync(pack({}), MIB)],
  ['checksum mismatch: disk.vmdk', () => pack({ 'vm.mf': 'SHA1(disk.vmdk)= 00' })],
  ['has a quota of 100 MiB', () => pack({ 'vm.ovf': descriptor(200) })],
  ['damaged or truncated', () => pack({ 'disk.vmdk': vmdk.subarray(0, MIB) })],
  ['its disk has 16 MiB, at most 8 MiB', () => pack({ 'vm.ovf': descriptor(8) })],
  [
    'expands past the limit of 16 MiB',
    () => pack({ 'disk.vmdk': Buffer.concat(Array(1024).fill(gzipSync(Buffer.alloc(MIB)))) }),
  ],
])('refuses an OVA and leaves nothing behind: %s', async (message, make) => {
  make()
  const { code, stderr } = await run('vm import bad --from bad.ova')
  expect(stderr).toContain(message)
  expect(code).not.toBe(0)

  for (const noun of ['vm', 'volume', 'image']) {
    expect(await ok(`${noun} list -o name`, ADMIN)).toBe('')
  }

  expect(uploadedFiles()).toEqual([])
  expect(globSync(path('agent/images/*')).filter((file) => !file.endsWith('.json'))).toEqual([])
})

it('an OVA is imported only once under a name, and exporting the VM yields the same disk', async () => {
  const line = 'vm import erp --from erp.ova --disk-bus sata -o json'
  const { meta, spec } = JSON.parse(await ok(line)).virtualMachine
  expect(spec).toMatchObject({
    runPolicy: 'RUN_POLICY_HALTED',
    compute: { vcpus: 1, memoryBytes: String(128 * MIB) },
    disks: [16, 8].map((size) => ({
      bus: 'DISK_BUS_SATA',
      newVolume: { spec: { sizeBytes: String(size * MIB) } },
    })),
  })
  await expect.poll(() => ok('image list -o name')).toBe('')
  expect(uploadedFiles()).toEqual([])
  expect((await run(line)).stderr).toContain('name-in-use')
  expect(await ok('vm show erp -o json')).toContain(meta.uid)
  expect((await run(`${line} --memory 64MiB`)).stderr).toContain('ALREADY_EXISTS')
  await ok('vm update erp --memory 64MiB')
  await expectDisk('erp-root')
})

it('a refused export does not overwrite an existing file', async () => {
  writeFileSync(path('kept'), 'old')
  expect((await run('volume export erp-root --output-file kept')).stderr).toContain(
    'already exists',
  )
  expect((await run('volume export none --output-file kept --force')).stderr).toContain(
    'does not exist',
  )
  expect(globSync(path('kept*')).map((file) => readFileSync(file, 'utf8'))).toEqual(['old'])
})

it('creates an image from a volume, and keeps the image when the volume is deleted', async () => {
  const shared = await run('image create all --from-volume shop/erp-root --shared', ADMIN)
  expect(shared.stderr).toContain('would be shared with all tenants')
  writeFileSync(path('image.yaml'), 'image: { meta: { name: base }, spec: { volume: erp-root } }')
  await ok('apply -f image.yaml')
  await ok('apply -f image.yaml')
  expect((await run('image create base --from-volume erp-root')).stderr).toContain('already exists')

  // The temporary snapshot is deleted in the background.
  await expect.poll(() => run('vm delete erp')).toMatchObject({ code: 0 })
  await expect.poll(() => ok('volume list -o name')).toBe('')
  await ok('diff -f image.yaml')
  await ok('volume create copy --image base')
  await expectDisk('copy')
  await ok('image delete base')
  expect(uploadedFiles()).toEqual([])
})

it('creating a VM on a node without libvirt fails, and names the package to install', async () => {
  await ok('cluster settings set vm.engine=libvirt', ADMIN)
  await expect.poll(() => ok(`node show ${cluster.node}`, ADMIN)).toContain('Hypervisor problem')
  const { code, stderr } = await run('vm create web --cpu 1 --memory 64MiB', ADMIN)
  expect(stderr).toContain('install libvirt-daemon-system')
  expect(code).toBe(3)
})

it('a tenant can dry-run the import of an OVA with a CD, and the real import attaches the CD read-only', async () => {
  const iso = Buffer.alloc(2 ** 16)
  iso.write('\x01CD001\x01', 2 ** 15)

  const drive = item({ ResourceType: 15, HostResource: 'ovf:/file/cd' })
  const ovf = descriptor(16, `${drive}<File ovf:id="cd" ovf:href="setup.iso"/>`)
  packOva(path('cd.ova'), { 'vm.ovf': ovf.replace('ovf:fileRef="file1"', ''), 'setup.iso': iso })
  await ok('cluster settings set vm.engine=KubeVirt', ADMIN)
  await ok('tenant update shop --storage 1GiB', ADMIN)
  expect(await ok('vm import setup --from cd.ova --dry-run')).toContain('would be created')

  const { virtualMachine } = JSON.parse(await ok('vm import setup --from cd.ova -o json'))
  expect(virtualMachine.spec.disks[2]).toMatchObject({ bus: 'DISK_BUS_SATA', readOnly: true })

  const { volume } = JSON.parse(await ok('volume show setup-cd -o json'))
  const data = readFileSync(volume.status.replicas[0].devicePath)
  expect(data.subarray(0, iso.length).equals(iso)).toBe(true)
})
