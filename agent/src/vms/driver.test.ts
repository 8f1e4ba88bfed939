import { mkdirSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { DesiredItem } from '@keelson/shared/model'
import { systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openLibvirt } from './libvirt/client.ts'
import type { DiskSpec, VmSpec } from './spec.ts'
import { createVmTestNode, makeGuestImage, type TestNode } from './testing/index.ts'

const MIB = 2 ** 20
const uidOf = (number: number) => `00000000-0000-4000-8000-${String(number).padStart(12, '0')}`
const [web, empty] = [uidOf(1), uidOf(2)] as const
const boot: DiskSpec = { name: 'boot', volume: 'boot', bus: 'Virtio', isReadOnly: true }
const data: DiskSpec = { name: 'data', volume: 'data', bus: 'Virtio', isReadOnly: false }

function vm(uid: string, change: Partial<VmSpec> = {}): DesiredItem {
  const spec: VmSpec = {
    name: `<web> & "${uid.at(-1)}"`,
    isRunning: true,
    restarts: 'Always',
    vcpus: 1,
    memoryBytes: 128 * MIB,
    cpuModel: 'qemu64',
    hugepageSizeBytes: 0,
    cpuIds: [],
    devices: [],
    disks: [boot, data],
    interfaces: [],
    stopSeconds: 30,
    ...change,
  }

  return { kind: 'machine', uid, intent: 'Present', spec }
}

const absent = (uid: string): DesiredItem => ({
  kind: 'machine',
  uid,
  intent: 'Absent',
  spec: {},
})

describe('the VM driver', () => {
  let node: TestNode
  const state = (uid: string) => node.told(uid)?.status
  const counted = () => Number.parseInt(node.readVolume('data'), 10) || 0
  const goesOn = (after = counted()) => expect.poll(counted).toBeGreaterThan(after)

  /** Runs a shell command in a booted guest, and returns its output. */
  const run = (command: string, uid = web) => node.ask(uid, command, 300_000)

  const port = { name: 'eth0', macAddress: '02:00:00:00:00:01', bridge: 'br0', port: 'web-eth0' }
  const link = 'vm020000000001'
  const linked = { interfaces: [{ ...port, mtuBytes: 1442 }] }

  beforeAll(async () => {
    const directory = mkdtempSync(join(tmpdir(), 'keelson-machines-'))
    node = await createVmTestNode(directory)
    const image = join(directory, 'image')
    mkdirSync(image)
    node.makeVolume('boot', makeGuestImage(image))
  })
  afterAll(() => node.stop())

  it('waits for volumes and bridges, then boots the VM and reports its IP addresses', async () => {
    node.want(vm(web, linked))
    const waiting = { phase: 'Pending', message: 'waits for volume data' }
    await expect.poll(() => node.told(web)).toMatchObject(waiting)
    expect(node.kinds()).toContain('machine')
    node.makeVolume('data', { sizeBytes: MIB })
    await expect.poll(() => node.told(web)?.message).toMatch('no bridge named br0')
    node.vswitch.vsctl('add-br', 'br0', '--', 'set', 'Bridge', 'br0', 'datapath_type=netdev')
    await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Ready' })
    expect(state(web)).toMatchObject({ state: 'Running', startedAt: expect.any(Number) })
    await expect.poll(() => node.ask(web, 'uname')).toBe('Linux')
    await goesOn()

    const addresses = [{ interface: 'eth0', ipAddresses: ['10.1.0.11'] }]
    await expect.poll(() => state(web)).toMatchObject({ addresses })

    const told = node.vswitch.vsctl('--columns=external_ids,ofport,mtu', 'list', 'Interface', link)
    expect(told).toMatch(/iface-id=web-eth0.*: 1\n.*: 1442/s)
  })

  it('runs QEMU as the user libvirt-qemu', () => {
    const owner = node.libvirt.run('stat', '--format=%U', `/proc/${node.libvirt.pidOf(web)}`)
    expect(owner.trim()).toBe('libvirt-qemu')
  })

  it('reads the power state of a VM while its QEMU hangs', async () => {
    const libvirt = openLibvirt(node.libvirt.uri, tmpdir(), systemClock)
    const send = (signal: string) =>
      node.libvirt.run('sh', '-c', `kill -${signal} ${node.libvirt.pidOf(web)}`)

    send('STOP')
    const observed = await libvirt.inspect(web, new AbortController().signal).finally(() => {
      send('CONT')
      libvirt.close()
    })

    expect(observed?.power).toEqual({ is: 'Running' })
  })

  it('keeps a VM running when the agent and libvirtd are killed', async () => {
    const before = state(web)
    await node.killAgent()
    node.libvirt.killDaemon()
    await goesOn()
    node.libvirt.startDaemon()
    node.want(vm(web, linked))
    await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Ready', status: before })
    node.libvirt.killDaemon()
    await expect.poll(() => node.kinds()).not.toContain('machine')
    expect(node.told(web)).toMatchObject({ phase: 'Ready', status: before })
    node.libvirt.startDaemon()
    await expect.poll(() => node.kinds()).toContain('machine')
    await goesOn()
  })

  it('hotplugs, resizes and unplugs disks, and pauses the VM while a pool is full', async () => {
    const extra: DiskSpec = { name: 'extra', volume: 'extra', bus: 'Virtio', isReadOnly: false }
    node.makeThinVolume('extra', 8 * MIB, MIB / 2)
    node.want(vm(web, { ...linked, disks: [boot, data, extra] }))

    const size = (disk: string) =>
      expect.poll(() => node.ask(web, `blockdev --getsize64 $(disk ${disk})`))

    await size('extra').toBe(String(8 * MIB))
    node.growVolume('data', 2 * MIB)
    await size('data').toBe(String(2 * MIB))

    // Copies part of the kernel, because zeros would not allocate space.
    const write = 'dd if=$(disk boot) skip=8 bs=1M count=1 conv=fsync of=$(disk extra) 2>&1'
    const written = run(write)
    const message =
      'disk extra is full: paused until this is fixed; free space on its node: keelson pool list'

    await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Pending', message })
    node.giveRoom('extra', 4 * MIB)
    await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Ready' })
    expect(await written).toContain('1+0 records out')

    node.want(vm(web, { ...linked, vcpus: 5 }))

    const later = { phase: 'Ready', message: expect.stringContaining('at the next start') }
    await expect.poll(() => node.told(web)).toMatchObject(later)
    expect(await run('disk extra; echo none')).toBe('none')
  })

  it('hotplugs vCPUs and NICs, and unplugs NICs, without restarting the VM', async () => {
    const second = { ...port, name: 'eth1', macAddress: '02:00:00:00:00:02', mtuBytes: 0 }
    const cards = () => expect.poll(() => node.ask(web, 'echo $(cat /sys/class/net/eth*/address)'))
    const ports = () => node.vswitch.vsctl('list-ports', 'br0').trim().split('\n')
    const before = state(web)
    node.want(vm(web, { vcpus: 2, interfaces: [...linked.interfaces, second] }))
    await cards().toBe('02:00:00:00:00:01 02:00:00:00:00:02')
    expect(ports()).toEqual([link, 'vm020000000002'])
    await expect.poll(() => node.ask(web, 'cat /sys/devices/system/cpu/present')).toBe('0-1')
    node.want(vm(web, { ...linked, vcpus: 2 }))
    await cards().toBe('02:00:00:00:00:01')
    expect(ports()).toEqual([link])
    await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Ready', status: before })
    expect(node.told(web)?.message).not.toContain('at the next start')
  })

  it('freezes guest file systems for a snapshot, and thaws them even after an agent crash', async () => {
    const files: DiskSpec = { name: 'files', volume: 'files', bus: 'Virtio', isReadOnly: false }
    node.makeVolume('files', { sizeBytes: 4 * MIB })
    node.want(vm(web, { ...linked, disks: [boot, data, files] }))
    await expect.poll(() => node.ask(web, 'disk files')).toMatch('/dev/vd')

    const make = 'mke2fs $(disk files) >/dev/null; mkdir /files; mount $(disk files) /files'
    await run(make)

    for (const [round, end] of [() => undefined, node.killAgent].entries()) {
      const text = `not synced in round ${round}`
      const isWritten = () => node.readVolume('files').includes(text)
      await run(`rm -f /went-on; echo ${text} >/files/text`)
      expect(isWritten()).toBe(false)
      node.tell({ still: ['files'] })
      await expect.poll(() => node.told(web)).toBeDefined()
      expect(isWritten()).toBe(true)
      await run('(touch /files/more /went-on &)')
      expect(await run('ls /went-on 2>/dev/null || echo still')).toBe('still')
      await end()
      node.tell({ still: [] })
      await expect.poll(() => node.ask(web, 'ls /went-on 2>/dev/null')).toContain('went-on')
    }

    await run('umount /files')
  })

  it('pauses a VM for a snapshot, and resumes it when the snapshot ends, the agent restarts or the pause times out', async () => {
    for (const end of [() => undefined, node.killAgent]) {
      node.tell({ still: ['data'], pauseMs: 600_000 })
      await expect.poll(() => node.told(web)).toBeDefined()
      expect(node.libvirt.virsh('domstate', web)).toContain('paused')
      await end()
      node.tell({ still: [], pauseMs: 0 })
      await goesOn()
      await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Ready' })
    }

    node.tell({ still: ['data'], pauseMs: 1 })
    await expect.poll(() => node.told(web)).toBeDefined()
    await expect.poll(() => node.libvirt.virsh('domstate', web)).toContain('running')
    node.tell({ still: [], pauseMs: 0 })
    await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Ready' })
  })

  it('does not resume a VM that was paused outside Keelson', async () => {
    node.libvirt.virsh('suspend', web)
    const paused = { phase: 'Pending', message: 'paused outside Keelson' }
    await expect.poll(() => node.told(web)).toMatchObject(paused)
    expect(node.libvirt.virsh('domstate', web)).toContain('paused')
    node.libvirt.virsh('resume', web)
    await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Ready' })
  })

  it('shuts a VM down gracefully, and powers it off if the guest ignores the request', async () => {
    const deaf = { disks: [], stopSeconds: 1 }
    node.want(vm(web, linked), vm(empty, deaf))
    await expect.poll(() => node.told(empty)).toMatchObject({ phase: 'Ready' })
    node.want(vm(web, { ...linked, isRunning: false }), vm(empty, { ...deaf, isRunning: false }))

    const off = { phase: 'Ready', message: '', status: { state: 'Stopped', addresses: [] } }
    await expect.poll(() => node.told(empty)).toMatchObject(off)
    await expect.poll(() => node.told(web)).toMatchObject(off)

    // libvirt's reason distinguishes a graceful shutdown from a forced power-off.
    expect(node.libvirt.virsh('domstate', '--reason', web)).toContain('(shutdown)')
    expect(node.libvirt.virsh('domstate', '--reason', empty)).toContain('(destroyed)')
  })

  it('defines a VM with CPU pinning, huge pages and PCI passthrough, and rejects 0 vCPUs', async () => {
    const kinds = { bus: 'Scsi', isReadOnly: false } as const
    node.want(
      vm(empty, {
        isRunning: false,
        vcpus: 2,
        cpuIds: [0, 1],
        hugepageSizeBytes: 2 * MIB,
        cpuModel: 'host-model',
        devices: ['0000:3b:00.1'],
        interfaces: linked.interfaces,
        disks: [boot, { ...boot, volume: 'cd', bus: 'Sata' }, { ...data, ...kinds }],
      }),
      vm(uidOf(4), { vcpus: 0 }),
    )
    await expect.poll(() => node.told(empty)).toMatchObject({ phase: 'Ready', message: '' })

    const message = 'VM refused: vcpus 0 is below 1'
    await expect.poll(() => node.told(uidOf(4))).toMatchObject({ phase: 'Failed', message })

    const xml = node.libvirt.virsh('dumpxml', empty)
    expect(xml).toContain("<vcpupin vcpu='1' cpuset='1'/>")
    expect(xml).toContain('<title>&lt;web&gt; &amp; &quot;2&quot;</title>')
  })

  it('restarts a crashed VM unless its restart policy is Never', async () => {
    const never = { disks: [], restarts: 'Never' } as const
    node.want(vm(web, { ...linked, stopSeconds: 1 }), vm(empty, never))
    await expect.poll(() => node.told(empty)).toMatchObject({ phase: 'Ready' })
    await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Ready' })

    // An invalid spec leaves the VM running.
    node.want(vm(web, { vcpus: 0 }), vm(empty, never))

    const refused = { phase: 'Failed', status: { state: 'Running' } }
    await expect.poll(() => node.told(web)).toMatchObject(refused)
    node.want(vm(web, { ...linked, stopSeconds: 1 }), vm(empty, never))
    await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Ready' })

    const killedAt = Date.now()
    node.libvirt.killVm(web)
    node.libvirt.killVm(empty)

    const crashed = { phase: 'Failed', message: 'crashed', status: { state: 'Failed' } }
    await expect.poll(() => node.told(empty)).toMatchObject(crashed)

    const since = () => (state(web) as { startedAt?: number }).startedAt
    await expect.poll(since).toBeGreaterThan(killedAt)
    expect(node.libvirt.virsh('domstate', web)).toContain('running')
  })

  it('after a node boots, starts its VMs in priority order, and replicated ones only with a coordinator', async () => {
    const [first, last] = [uidOf(5), uidOf(6)]
    const wanted = [
      vm(last, { disks: [], stopSeconds: 0 }),
      vm(first, {
        name: 'db',
        priority: 1,
        stopSeconds: 0,
        disks: [{ ...data, volume: 'db' }],
      }),
    ]

    node.makeVolume('db', { sizeBytes: MIB })
    await node.killAgent()
    node.tell({
      items: wanted,
      isCoordinatorConnected: false,
      standings: { db: { isReplicated: true } },
    })
    await expect.poll(() => node.told(first)?.message).toMatch('may have failed over')
    await expect.poll(() => node.told(last)?.message).toMatch('starts after db')
    node.tell({ isCoordinatorConnected: true })
    await expect.poll(() => state(last)).toMatchObject({ state: 'Running' })

    const scores = () => [first, last].map((uid) => node.libvirt.scoreOf(uid))
    await expect.poll(scores).toEqual([100, 1_000])
    node.tell({ items: [absent(first), absent(last)] })

    for (const uid of [first, last]) {
      await expect.poll(() => node.told(uid)).toMatchObject({ phase: 'Absent' })
    }
  })

  it('hotplugs memory, and restores TPM state from the firmware volume', async () => {
    const sealed = uidOf(7)
    const tpm = { ...data, volume: 'tpm', bus: 'Firmware' as never }
    const own = { memoryBytes: 1_024 * MIB, hasTpm: true, disks: [boot, tpm] }
    const ask = (command: string) => run(command, sealed)

    const start = async () => {
      node.want(vm(sealed, own))
      await expect.poll(() => node.ask(sealed, 'uname')).toBe('Linux')
    }

    node.makeVolume('tpm', { sizeBytes: 4 * MIB })
    await start()

    const memoryKib = async () => Number(await ask("awk '/MemTotal/ { print $2 }' /proc/meminfo"))
    const before = await memoryKib()
    node.want(vm(sealed, { ...own, memoryBytes: 1_280 * MIB }))
    await expect.poll(memoryKib).toBe(before + 256 * 1_024)

    expect(await ask('tpm define && tpm write && tpm read')).toContain('keel')

    // Removing the VM deletes its local TPM state, so the next start is like one on another node.
    node.want(absent(sealed))
    await expect.poll(() => node.told(sealed)).toMatchObject({ phase: 'Absent' })
    expect(node.libvirt.run('ls', '/var/lib/libvirt/swtpm')).toBe('')
    await start()
    expect(await ask('tpm read')).toContain('keel')
    node.want(absent(sealed))
    await expect.poll(() => node.told(sealed)).toMatchObject({ phase: 'Absent' })
  })

  it('removes deleted VMs, and leaves unmanaged libvirt domains alone', async () => {
    const foreign = uidOf(3)
    const xml = node.libvirt.virsh('dumpxml', empty).replaceAll(empty, foreign)
    node.libvirt.define(xml.replace(/<metadata>.*<.metadata>/s, ''))
    node.want(vm(web, { ...linked, stopSeconds: 1 }), absent(empty), vm(foreign))
    await expect.poll(() => node.told(empty)).toMatchObject({ phase: 'Absent' })
    await expect.poll(() => node.told(foreign)).toMatchObject({ phase: 'Failed' })
    node.want(absent(web), absent(foreign))
    await expect.poll(() => node.told(web)).toMatchObject({ phase: 'Absent' })
    await expect.poll(() => node.told(foreign)).toMatchObject({ phase: 'Absent' })
    expect(node.libvirt.virsh('list', '--all', '--name').trim()).toBe(foreign)
    expect(node.vswitch.vsctl('list-ports', 'br0')).toBe('')
  })
})
