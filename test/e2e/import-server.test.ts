/** A tenant imports VMs over SSH, through a real coordinator and agent. */
import { execFileSync } from 'node:child_process'
import { rmSync, statfsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../cli/src/app/index.ts'
import { createTestTerminal, type Outcome } from '../../cli/src/testing/index.ts'
import { until } from '../programs/index.ts'
import { type EndToEnd, poolDirectory, startEndToEnd } from './cluster.ts'
import { type SimulatedProxmox, startProxmox } from './proxmox.ts'

const MIB = 2 ** 20
const ADMIN = ''
const ODD_NAME = `it's a "disk" $(echo x); ü`
/** The hook's pattern for reading the second segment. */
const SECOND_SEGMENT = `*cluster_size*offset=${64 * MIB},*`

let cluster: EndToEnd
let pve: SimulatedProxmox
let shop: string
let pool: string

async function run(line: string, token = shop): Promise<Outcome> {
  const config = join(cluster.directory, 'config.yaml')
  const env = { KEELSON_CONFIG: config, ...(token && { KEELSON_TOKEN: token }) }
  const terminal = createTestTerminal({ directory: cluster.directory, env })
  const words = line.replace(/^vm import/, `$& ${pve.flags}`).split(' ')
  return { code: await runCli([...words, '--timeout', '5m'], terminal), ...terminal.output }
}

async function ok(line: string, token = shop): Promise<string> {
  const { code, stderr, stdout } = await run(line, token)
  expect(code, `${line}\n${stdout}${stderr}`).toBe(0)
  return stdout
}

function shell(script: string): void {
  execFileSync('sh', ['-ec', script], { cwd: pve.path('') })
}

async function expectCopy(volume: string, file: string, format = 'raw'): Promise<void> {
  const { status } = JSON.parse(await ok(`volume show ${volume} -o json`)).volume
  const device = status.replicas[0].devicePath
  execFileSync('qemu-img', ['compare', '-f', format, '-F', 'raw', pve.path(file), device])
}

/** Defines VM 200 with 1 MiB of data in each of two segments. */
function defineSource(hook: string): void {
  pve.write('200.conf', 'memory: 64\nvirtio0: local:data.raw\n')
  shell(`qemu-img create -q local/data.raw 66M
    qemu-io -f raw -c 'write -P 1 1M 1M' -c 'write -P 2 65M 1M' local/data.raw`)
  pve.write('hook', `case "$*" in ${SECOND_SEGMENT}) ${hook}; esac`)
}

async function importHalf(name: string): Promise<void> {
  defineSource('echo Input/output error >&2; exit 1')
  const { stderr } = await run(`vm import ${name} --source 200`)
  expect(stderr).toMatch(/Input\/output error.*repeat the command/s)
  pve.write('hook', '')
}

beforeAll(async () => {
  // The VMs stay halted. With this engine and label, placement needs neither libvirt nor KVM.
  cluster = await startEndToEnd(undefined, ['--label', 'machine.keelson.io/emulation=true'])
  pve = await startProxmox(join(cluster.directory, 'pve'))
  await ok('cluster settings set vm.engine=KubeVirt', ADMIN)
  pool = await poolDirectory(cluster, 'pool')
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=2G', 'tmpfs', pool])
  await ok(`pool create main --node ${cluster.node} --kind FILE_THIN --path ${pool}`, ADMIN)
  await ok('tenant create shop --storage 132MiB', ADMIN)

  const token = 'cluster token create --user ada --role admin --tenant shop -o json'
  shop = JSON.parse(await ok(token, ADMIN)).token
  pve.write(ODD_NAME, Buffer.alloc(1536, 7))

  // The guest has written a qcow2 header to its raw disk.
  shell(`mkdir local lvm
    qemu-img create -q -f qcow2 local/base.qcow2 130M
    qemu-io -c 'write -P 1 0 5M' -c 'write -P 0 8M 4M' local/base.qcow2
    qemu-img create -q -f qcow2 -b base.qcow2 -F qcow2 local/web.qcow2
    qemu-io -c 'write -z 1M 1M' -c 'write -P 2 129M 512' local/web.qcow2
    qemu-img create -q -f qcow2 -b ../local/base.qcow2 -F qcow2 lvm/vm-100-disk-1.inactive`)
  pve.write(
    '100.conf',
    `name: Web.example\nmemory: 64\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0,tag=20
    scsi0: local:web.qcow2\nscsi1: lvm:vm-100-disk-1\nsata0: ${pve.path(ODD_NAME)}\n[before]`,
  )

  const probe = 'vm create probe --cpu 1 --memory 64MiB --dry-run'
  await until("the node's inventory", async () => (await run(probe)).code === 0 || undefined)
})
afterAll(async () => {
  await pve?.[Symbol.asyncDispose]()

  if (pool) {
    await cluster.agent.stop()
    await cluster.detachLoops(pool)
    execFileSync('umount', ['--lazy', pool])
  }

  await cluster?.[Symbol.asyncDispose]()
})

it('lists every problem that prevents the import of a running VM, and creates nothing', async () => {
  pve.write('100.running', '')
  const problems = /qm shutdown 100.*--map-network vmbr0.20=NETWORK/s
  const { code, stdout } = await run('vm import --all --dry-run')
  expect(stdout).toContain('snapshots: before')
  expect(stdout).toContain('--map-network vmbr0.20=NETWORK')
  expect(code).toBe(6)
  expect((await run('vm import web-example')).stderr).toMatch(problems)
  expect((await run('vm import mail')).stderr).toContain('--source: Web.example (100)')
  rmSync(pve.path('100.running'))
  expect(await ok('vm import --all --map-network vmbr0.20=none --dry-run')).toContain('would be')
  expect(await ok('volume list -o name')).toBe('')
})

it('an import transfers only allocated data, needs no extra quota, and does not modify the source disk', async () => {
  const modifiedAt = (): number => statSync(pve.path('local/web.qcow2')).mtimeMs
  const before = modifiedAt()
  pve.write('99.conf', 'scsi0: local:missing.raw')

  const line = 'vm import --all --map-network vmbr0.20=none -o json'
  const [web, broken] = JSON.parse((await run(line)).stdout).imports
  expect(web).toMatchObject({ name: 'web-example', result: 'imported', problems: [] })
  expect(Math.floor(web.sentBytes / MIB)).toBe(4)
  expect(broken).toMatchObject({ name: 'vm-99', result: 'not imported' })
  expect(broken.problems.join()).toMatch(/No such file.*--skip-disk scsi0/)
  await expectCopy('web-example-scsi0', 'local/web.qcow2', 'qcow2')
  await expectCopy('web-example-scsi1', 'lvm/vm-100-disk-1.inactive')
  await expectCopy('web-example-sata0', ODD_NAME)
  expect(modifiedAt()).toBe(before)

  expect(await run('vm import web-example')).toMatchObject({
    code: 6,
    stderr: expect.stringMatching(/VM "web-example" already exists, created \d+[sm] ago/),
  })
  expect((await run('vm import web-example --source 99')).stderr).toContain('not from this source')
  await ok('tenant update shop --storage 1GiB', ADMIN)
})

it('an import resumes after the coordinator and agent are killed, and the partly imported VM cannot start meanwhile', async () => {
  await importHalf('resumed')
  expect((await run('vm start resumed')).stderr).toContain('it is being imported')
  await Promise.all([cluster.agent.stop('SIGKILL'), cluster.coordinator.stop('SIGKILL')])
  cluster.coordinator = cluster.startCoordinator()
  cluster.agent = cluster.startAgent()
  await expect.poll(() => run('vm list')).toMatchObject({ code: 0 })
  expect(await ok('vm import resumed --source 200')).toContain('imported, 1 MiB of data sent')
  await expectCopy('resumed-virtio0', 'local/data.raw')
})

it('an import reports a full pool, and resumes once the pool has space', async () => {
  await importHalf('full')
  const { bfree, blocks, bsize } = statfsSync(pool)
  shell(`mount -o remount,size=${(blocks - bfree) * bsize + MIB / 4} ${pool}`)

  const { stderr } = await run('vm import full --source 200')
  shell(`mount -o remount,size=2G ${pool}`)
  expect(stderr).toMatch(/cannot write volume "full-virtio0".*free space.*repeat the command/s)
  await ok('vm import full --source 200')
  await expectCopy('full-virtio0', 'local/data.raw')
})

it('an import fails if the source disk changes during the copy, and the retry erases data that the source has discarded', async () => {
  defineSource(':')
  const discard = 'fallocate --punch-hole --length 2M "$PVE/local/data.raw"'

  // The first segment has been read by then, or is being read.
  pve.write('hook', `case "$*" in ${SECOND_SEGMENT}) sleep 1; ${discard}; esac`)

  const line = 'vm import changed --source 200'
  expect((await run(line)).stderr).toContain('disk virtio0 has changed on the source')
  pve.write('hook', '')
  expect(await run(line)).toMatchObject({ code: 0, stderr: expect.stringContaining('comparing') })
  await expectCopy('changed-virtio0', 'local/data.raw')
})

it('an import from a block device, which has no time of change, is verified by a second read', async () => {
  defineSource(':')

  const device = execFileSync('losetup', ['--find', '--show', pve.path('local/data.raw')])
    .toString()
    .trim()

  onTestFinished(() => void execFileSync('losetup', ['--detach', device]))
  pve.write('200.conf', `memory: 64\nvirtio0: ${device}\n`)
  await ok('vm import block --source 200 --warm')

  // The second map of a disk starts its verification.
  const write = `dd if=/dev/urandom of=${device} bs=4k count=1 conv=fsync status=none`
  pve.write('hook', `[ $1 != map ] || mkdir "$PVE/mapped" 2>/dev/null || ${write}`)
  expect((await run('vm import block --source 200')).stderr).toContain('has changed on the source')

  pve.write('hook', '')
  expect(await ok('vm import block --source 200')).toContain('imported, 64 KiB of data sent')
  await expectCopy('block-virtio0', 'local/data.raw')
})

it('an import does not finish if the source VM was started meanwhile, and the partly imported VM can then be deleted', async () => {
  defineSource('touch "$PVE/200.running"')
  expect((await run('vm import started --source 200')).stderr).toContain('source VM was started')
  await ok('vm delete started')
  await expect.poll(() => ok('volume list -o name')).not.toContain('started')
})

it('imports a VM that cannot boot only with --allow-unbootable, and keeps its SMBIOS UUID and sector size', async () => {
  const smbiosUuid = crypto.randomUUID()
  pve.write('hook', '')
  pve.write(
    '300.conf',
    `memory: 64\nboot: order=hostpci0\nhostpci0: 04:00\nsmbios1: uuid=${smbiosUuid}
    virtio0: ${pve.path(ODD_NAME)}\nargs: -set device.virtio0.logical_block_size=4096`,
  )

  const line = 'vm import desk --source 300'

  const { code, stdout } = await run(`${line} --dry-run`)
  expect(stdout).toMatch(/Cannot boot:?\s+it boots from the passed-through device hostpci0/)
  expect(code).toBe(6)
  expect(await ok(`${line} --allow-unbootable --new-uuid --dry-run`)).not.toContain(smbiosUuid)

  const { virtualMachine } = JSON.parse(await ok(`${line} --allow-unbootable -o json`))
  expect(virtualMachine.spec).toMatchObject({ smbiosUuid, disks: [{ sectorSizeBytes: 4096 }] })
  expect(await ok('vm show desk')).toContain(smbiosUuid)

  await ok('vm create reader --cpu 1 --memory 64M --volume desk-virtio0,ro,sector-size=4096')
  expect(await ok('vm show reader')).toMatch(/SECTOR SIZE\n.* 4096/)
})
