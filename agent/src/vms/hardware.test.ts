/** Virtual hardware on real libvirt and QEMU. The disks are empty, so no guest boots. */
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseCpuList } from '@keelson/shared/hardware'
import type { DesiredItem } from '@keelson/shared/model'
import {
  decodeItem,
  type InterfaceSpec,
  type ItemSpec,
  type ItemStatus,
  type VmDiskSpec,
} from '@keelson/shared/node-items'
import { MINIMAL_VM } from '@keelson/shared/testing'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { readLayout } from './libvirt/domain-hardware.ts'
import { parseRoot } from './libvirt/xml.ts'
import { findQemuProcess } from './process.ts'
import { createVmTestNode, type TestNode } from './testing/index.ts'

type Change = Partial<ItemSpec<'machine'>>

const WEB = crypto.randomUUID()
const DB = crypto.randomUUID()
const directory = mkdtempSync(join(tmpdir(), 'keelson-hardware-'))
const items = new Map<string, DesiredItem>()
let node: TestNode

function disk(name: string, more: Partial<VmDiskSpec> = {}): VmDiskSpec {
  return { name, volume: name, bus: 'Virtio', isReadOnly: false, ...more }
}

function nic(id: number, model?: 'E1000e'): InterfaceSpec {
  const macAddress = `02:00:00:00:00:0${id}`
  return { name: `eth${id}`, macAddress, bridge: 'br0', port: '', mtuBytes: 1442, model }
}

async function send(item: DesiredItem, phase: string): Promise<ItemStatus<'machine'>> {
  node.want(...items.set(item.uid, item).values())
  await expect.poll(() => JSON.stringify(node.told(item.uid))).toContain(`"phase":"${phase}"`)
  return decodeItem('machine', 'status', node.told(item.uid)!.status)
}

function apply(change: Change, uid: string = WEB): Promise<ItemStatus<'machine'>> {
  const spec = { ...MINIMAL_VM, isRunning: true, cpuModel: 'qemu64', stopSeconds: 0, ...change }
  return send({ kind: 'machine', uid, intent: 'Present', spec }, 'Ready')
}

const remove = (uid: string, spec: object = {}) =>
  send({ kind: 'machine', uid, intent: 'Absent', spec }, 'Absent')

const monitor = (command: string): string =>
  node.libvirt.virsh('qemu-monitor-command', WEB, '--hmp', command)

const liveLayout = () => readLayout(parseRoot(node.libvirt.virsh('dumpxml', WEB)))
const readProcess = async (uid: string, file: string): Promise<string> =>
  readFileSync(`/proc/${await findQemuProcess(uid, '/')}/${file}`, 'utf8')

const allowedCpus = (task: string): readonly number[] =>
  parseCpuList(/Cpus_allowed_list:\s*(\S+)/.exec(readFileSync(`${task}/status`, 'utf8'))![1]!)

/** The CPUs that any thread of a VM may use. */
async function cpusOf(uid: string): Promise<readonly number[]> {
  const tasks = `/proc/${await findQemuProcess(uid, '/')}/task`
  return [...new Set(readdirSync(tasks).flatMap((id) => allowedCpus(join(tasks, id))))]
}

beforeAll(async () => {
  node = await createVmTestNode(directory)
  node.vswitch.vsctl('add-br', 'br0', '--', 'set', 'Bridge', 'br0', 'datapath_type=netdev')
  for (const name of ['root', 'data', 'logs']) node.makeVolume(name, { sizeBytes: 2 ** 22 })
})
afterEach(() => remove(WEB, { isDeleted: true }))
afterAll(() => node.stop())

it('a Windows VM gets SATA, an e1000e NIC, Hyper-V enlightenments, a local-time clock, a tablet and VNC on a Unix socket', async () => {
  const windows: Change = { isWindows: true, interfaces: [nic(1, 'E1000e')] }
  await apply({ ...windows, disks: [disk('root', { bus: 'Sata' })] })

  const command = await readProcess(WEB, 'cmdline')
  for (const part of [
    'ide-hd',
    'e1000e',
    'hv-relaxed=on',
    'hv-time=on',
    'base=localtime',
    'usb-tablet',
  ]) {
    expect(command).toContain(part)
  }

  expect(monitor('info vnc').match(/Server: .*/g)).toEqual([expect.stringContaining('(unix)')])

  const socket = join(directory, 'run', `${WEB}.vnc`)
  expect(statSync(socket).mode & 0o002).toBe(0)

  const viewer = connect(socket)
  expect(String(await once(viewer, 'data'))).toBe('RFB 003.008\n')
  viewer.destroy()

  await apply({ ...windows, disks: [disk('root')] })
  expect(node.told(WEB)?.message).toContain('at the next start')
  await remove(WEB)
  expect(readdirSync(join(directory, 'run'))).not.toContain(`${WEB}.vnc`)
})

it('sets, changes and removes the I/O limits of a disk while its VM is running', async () => {
  const limit = async (limits: VmDiskSpec['limits']) => {
    const { startedAt } = await apply({ disks: [disk('root', { limits }), disk('data')] })
    const found = monitor('info block').matchAll(/ bps=(\d+).* iops=(\d+)/g)
    return { startedAt, limits: [...found].map(([, bps, iops]) => `${iops} ${bps}`) }
  }

  const { limits, startedAt } = await limit({ iops: 100, bytesPerSecond: 0 })
  expect(limits).toEqual(['100 0'])
  expect(await limit({ iops: 0, bytesPerSecond: 5e9 })).toEqual({
    startedAt,
    limits: ['0 5000000000'],
  })
  expect(await limit(undefined)).toEqual({ startedAt, limits: [] })
})

it('a VM keeps its machine type and device addresses when devices are added or removed, and when it starts on a new node', async () => {
  const first = { machineType: 'pc-q35-6.2', pciBuses: {}, diskTargets: {} }
  await apply({ layout: first, disks: [disk('root')], interfaces: [nic(1)] })

  const { layout } = await apply({
    disks: [disk('root'), disk('data')],
    interfaces: [nic(1), nic(2)],
  })

  expect(liveLayout()).toEqual(layout)
  expect(node.told(WEB)?.message).not.toContain('at the next start')
  await remove(WEB)

  await apply({ layout, disks: [disk('logs'), disk('data'), disk('root')], interfaces: [nic(2)] })

  const { 'interface/02:00:00:00:00:01': _, ...pciBuses } = layout!.pciBuses
  expect(liveLayout()).toMatchObject({ ...layout, machineType: 'pc-q35-6.2', pciBuses })
})

it('assigns the same PCI addresses as libvirt would, so that VMs from earlier releases keep their addresses', async () => {
  const disks = [disk('root'), disk('logs', { bus: 'Scsi' }), disk('data')]
  const { layout } = await apply({
    isRunning: false,
    disks,
    interfaces: [nic(1), nic(2)],
    devices: ['0000:3b:00.1'],
  })

  const xml = node.libvirt.virsh('dumpxml', WEB)
  node.libvirt.define(xml.replaceAll(/<address type='pci'[^>]*>/g, ''))
  expect(liveLayout()).toEqual(layout)
})

it('attaches every SCSI disk to the virtio-scsi controller, including sdh and later disks', async () => {
  const diskTargets = { 'disk/data': 'sdh', 'disk/logs': 'sdaa' }
  const disks = ['root', 'data', 'logs'].map((name) => disk(name, { bus: 'Scsi' }))
  await apply({ disks, layout: { machineType: 'q35', pciBuses: {}, diskTargets } })
  expect(monitor('info block').match(/scsi\d\S+/g)).toEqual([
    'scsi0-0-0-0',
    'scsi0-0-0-7',
    'scsi0-0-0-26',
  ])
})

it('pins a VM to its dedicated CPU and NUMA node, and keeps other VMs off that CPU until the VM is removed', async () => {
  const cpu = allowedCpus('/proc/self').at(-1)!
  await apply({ isHeadless: true })

  const { binding } = await apply({ cpuIds: [cpu], numaNodes: [0] }, DB)
  expect(binding).toEqual({ cpuIds: [cpu], numaNodes: [0], devices: [] })
  expect(await readProcess(DB, 'numa_maps')).toContain('bind:0')
  await expect.poll(() => cpusOf(DB)).toEqual([cpu])
  await expect.poll(() => cpusOf(WEB)).not.toContain(cpu)
  await remove(DB)
  await expect.poll(() => cpusOf(WEB)).toContain(cpu)
})

it('splits the vCPUs and memory of a multi-NUMA VM into guest NUMA nodes', async () => {
  await apply({ vcpus: 4, memoryBytes: 129 * 2 ** 20, numaNodes: [0, 0] })
  expect(monitor('info numa')).toMatch(
    /0 cpus: 0 1\s+node 0 size: 65 MB.*1 cpus: 2 3\s+node 1 size: 64 MB/s,
  )
})

it('a stopped VM keeps its UEFI variables, on its firmware volume if it has one and otherwise on the node', async () => {
  const variables = join(directory, 'libvirt/lib/qemu/nvram', `${WEB}_VARS.fd`)
  await apply({ firmware: 'Uefi' })
  await remove(WEB)

  const marker = 'enrolled by the owner'
  await using file = await open(variables, 'r+')

  // The firmware uses neither the variable store nor its spare area at this offset.
  await file.write(marker, 0x40800)

  const withVolume: Change = { firmware: 'Uefi', disks: [disk('logs', { bus: 'Firmware' })] }
  await apply(withVolume)
  await remove(WEB)
  expect(existsSync(variables)).toBe(false)
  await apply(withVolume)
  expect(readFileSync(variables).includes(marker)).toBe(true)
})

it('a VM of hardware version 2 gets a VM generation ID and one NIC queue per vCPU, also on hotplugged NICs', async () => {
  const queues = (): number => new Set(monitor('info network').match(/index=\d+,type=tap/g)).size
  const old = { vcpus: 2, memoryBytes: 2 ** 30, interfaces: [nic(1)] }
  await apply(old)
  expect(queues()).toBe(1)

  const generationId = crypto.randomUUID()
  const current = { ...old, hardwareVersion: 2, generationId, starts: 1 }
  await apply(current)
  expect(monitor('info vm-generation-id')).toContain(generationId)
  expect(queues()).toBe(2)
  await apply({ ...current, vcpus: 3, interfaces: [nic(1), nic(2)] })
  expect(monitor('info cpus').match(/CPU #/g)).toHaveLength(3)
  expect(queues()).toBe(3)
})

it('after a change of CPU model, a running VM reports its old CPU features until it restarts', async () => {
  expect((await apply({})).cpuFeatures).toContain('sse2')
  expect((await apply({ cpuModel: 'Westmere' })).cpuFeatures).not.toContain('aes')
  expect((await apply({ cpuModel: 'Westmere', starts: 1 })).cpuFeatures).toContain('aes')
})

it('a guest gets the SMBIOS UUID and disk sector sizes of its spec, and changes to them apply at its next start', async () => {
  const smbiosUuid = crypto.randomUUID()
  const large = { sectorSizeBytes: 4096 } as const
  const disks = [disk('root', large), disk('data', { ...large, bus: 'Scsi' })]
  const largeDisks = () => monitor('info qtree').match(/logical_block_size = 4096/g) ?? []

  await apply({ smbiosUuid, disks: disks.slice(0, 1) })
  await apply({ smbiosUuid, disks })
  expect(monitor('info uuid')).toContain(smbiosUuid)
  expect(largeDisks()).toHaveLength(2)
  expect(node.told(WEB)?.message).not.toContain('at the next start')

  const changed = disks.with(0, disk('root'))
  await apply({ smbiosUuid, disks: changed })
  expect(node.told(WEB)?.message).toContain('at the next start')

  await apply({ disks: changed, starts: 1 })
  expect(monitor('info uuid')).toContain(WEB)
  expect(largeDisks()).toHaveLength(1)
})
