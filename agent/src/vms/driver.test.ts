import { mkdirSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { DesiredItem } from '@keelson/shared/model'
import { systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openLibvirt } from './libvirt/client.ts'
import type { DiskSpec, MachineSpec } from './spec.ts'
import { createTestHost, makeGuestImage, type TestHost } from './testing/index.ts'

const MIB = 2 ** 20
const uidOf = (number: number) => `00000000-0000-4000-8000-${String(number).padStart(12, '0')}`
const [web, empty] = [uidOf(1), uidOf(2)] as const
const boot: DiskSpec = { name: 'boot', volume: 'boot', bus: 'Virtio', isReadOnly: true }
const data: DiskSpec = { name: 'data', volume: 'data', bus: 'Virtio', isReadOnly: false }

function machine(uid: string, change: Partial<MachineSpec> = {}): DesiredItem {
  const spec: MachineSpec = {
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

describe('machines', () => {
  let host: TestHost
  const state = (uid: string) => host.told(uid)?.status
  const counted = () => Number.parseInt(host.readVolume('data'), 10) || 0
  const goesOn = (after = counted()) => expect.poll(counted).toBeGreaterThan(after)
  /** Asks a guest that is up, and waits for its answer. */
  const run = (command: string, uid = web) => host.ask(uid, command, 300_000)

  const port = { name: 'eth0', macAddress: '02:00:00:00:00:01', bridge: 'br0', port: 'web-eth0' }
  const link = 'vm020000000001'
  const linked = { interfaces: [{ ...port, mtuBytes: 1442 }] }

  beforeAll(async () => {
    const directory = mkdtempSync(join(tmpdir(), 'keelson-machines-'))
    host = await createTestHost(directory)
    const image = join(directory, 'image')
    mkdirSync(image)
    host.makeVolume('boot', makeGuestImage(image))
  })
  afterAll(() => host.stop())

  it('wait for their volumes and bridges, then start, answer and write', async () => {
    host.want(machine(web, linked))
    const waiting = { phase: 'Pending', message: 'waits for volume data' }
    await expect.poll(() => host.told(web)).toMatchObject(waiting)
    expect(host.kinds()).toContain('machine')
    host.makeVolume('data', { sizeBytes: MIB })
    await expect.poll(() => host.told(web)?.message).toMatch('no bridge named br0')
    host.vswitch.vsctl('add-br', 'br0', '--', 'set', 'Bridge', 'br0', 'datapath_type=netdev')
    await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Ready' })
    expect(state(web)).toMatchObject({ state: 'Running', startedAt: expect.any(Number) })
    await expect.poll(() => host.ask(web, 'uname')).toBe('Linux')
    await goesOn()
    const addresses = [{ interface: 'eth0', ipAddresses: ['10.1.0.11'] }]
    await expect.poll(() => state(web)).toMatchObject({ addresses })
    const told = host.vswitch.vsctl('--columns=external_ids,ofport,mtu', 'list', 'Interface', link)
    expect(told).toMatch(/iface-id=web-eth0.*: 1\n.*: 1442/s)
  })

  it('run as libvirt-qemu', () => {
    const owner = host.libvirt.run('stat', '--format=%U', `/proc/${host.libvirt.pidOf(web)}`)
    expect(owner.trim()).toBe('libvirt-qemu')
  })

  it('can be inspected while QEMU hangs', async () => {
    const libvirt = openLibvirt(host.libvirt.uri, tmpdir(), systemClock)
    const send = (signal: string) =>
      host.libvirt.run('sh', '-c', `kill -${signal} ${host.libvirt.pidOf(web)}`)
    send('STOP')
    const seen = await libvirt.look(web, new AbortController().signal).finally(() => {
      send('CONT')
      libvirt.close()
    })
    expect(seen?.power).toEqual({ is: 'Running' })
  })

  it('outlive the agent and libvirtd', async () => {
    const before = state(web)
    await host.killAgent()
    host.libvirt.killDaemon()
    await goesOn()
    host.libvirt.startDaemon()
    host.want(machine(web, linked))
    await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Ready', status: before })
    host.libvirt.killDaemon()
    await expect.poll(() => host.kinds()).not.toContain('machine')
    expect(host.told(web)).toMatchObject({ phase: 'Ready', status: before })
    host.libvirt.startDaemon()
    await expect.poll(() => host.kinds()).toContain('machine')
    await goesOn()
  })

  it('see disks come, grow and go', async () => {
    const extra: DiskSpec = { name: 'extra', volume: 'extra', bus: 'Virtio', isReadOnly: false }
    host.makeThinVolume('extra', 8 * MIB, MIB / 2)
    host.want(machine(web, { ...linked, disks: [boot, data, extra] }))
    const size = (disk: string) =>
      expect.poll(() => host.ask(web, `blockdev --getsize64 $(disk ${disk})`))
    await size('extra').toBe(String(8 * MIB))
    host.growVolume('data', 2 * MIB)
    await size('data').toBe(String(2 * MIB))

    // Some of the kernel: what is all zeros would need no room.
    const write = 'dd if=$(disk boot) skip=8 bs=1M count=1 conv=fsync of=$(disk extra) 2>&1'
    const written = run(write)
    const message = 'disk extra is full: paused until this is fixed'
    await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Pending', message })
    host.giveRoom('extra', 4 * MIB)
    await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Ready' })
    expect(await written).toContain('1+0 records out')

    host.want(machine(web, { ...linked, vcpus: 5 }))
    const later = { phase: 'Ready', message: expect.stringContaining('at the next start') }
    await expect.poll(() => host.told(web)).toMatchObject(later)
    expect(await run('disk extra; echo none')).toBe('none')
  })

  it('get processors and network cards while they run, and lose cards', async () => {
    const second = { ...port, name: 'eth1', macAddress: '02:00:00:00:00:02', mtuBytes: 0 }
    const cards = () => expect.poll(() => host.ask(web, 'echo $(cat /sys/class/net/eth*/address)'))
    const ports = () => host.vswitch.vsctl('list-ports', 'br0').trim().split('\n')
    const before = state(web)
    host.want(machine(web, { vcpus: 2, interfaces: [...linked.interfaces, second] }))
    await cards().toBe('02:00:00:00:00:01 02:00:00:00:00:02')
    expect(ports()).toEqual([link, 'vm020000000002'])
    await expect.poll(() => host.ask(web, 'cat /sys/devices/system/cpu/present')).toBe('0-1')
    host.want(machine(web, { ...linked, vcpus: 2 }))
    await cards().toBe('02:00:00:00:00:01')
    expect(ports()).toEqual([link])
    await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Ready', status: before })
    expect(host.told(web)?.message).not.toContain('at the next start')
  })

  it('write what they have for a snapshot, and go on whatever becomes of the agent', async () => {
    const files: DiskSpec = { name: 'files', volume: 'files', bus: 'Virtio', isReadOnly: false }
    host.makeVolume('files', { sizeBytes: 4 * MIB })
    host.want(machine(web, { ...linked, disks: [boot, data, files] }))
    await expect.poll(() => host.ask(web, 'disk files')).toMatch('/dev/vd')
    const make = 'mke2fs $(disk files) >/dev/null; mkdir /files; mount $(disk files) /files'
    await run(make)
    for (const [round, end] of [() => undefined, host.killAgent].entries()) {
      const text = `not synced in round ${round}`
      const isWritten = () => host.readVolume('files').includes(text)
      await run(`rm -f /went-on; echo ${text} >/files/text`)
      expect(isWritten()).toBe(false)
      host.tell({ still: ['files'] })
      await expect.poll(() => host.told(web)).toBeDefined()
      expect(isWritten()).toBe(true)
      await run('(touch /files/more /went-on &)')
      expect(await run('ls /went-on 2>/dev/null || echo still')).toBe('still')
      await end()
      host.tell({ still: [] })
      await expect.poll(() => host.ask(web, 'ls /went-on 2>/dev/null')).toContain('went-on')
    }
    await run('umount /files')
  })

  it('are paused for a snapshot until it ends, the agent restarts or the lease expires', async () => {
    for (const end of [() => undefined, host.killAgent]) {
      host.tell({ still: ['data'], pauseMs: 600_000 })
      await expect.poll(() => host.told(web)).toBeDefined()
      expect(host.libvirt.virsh('domstate', web)).toContain('paused')
      await end()
      host.tell({ still: [], pauseMs: 0 })
      await goesOn()
      await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Ready' })
    }
    host.tell({ still: ['data'], pauseMs: 1 })
    await expect.poll(() => host.told(web)).toBeDefined()
    await expect.poll(() => host.libvirt.virsh('domstate', web)).toContain('running')
    host.tell({ still: [], pauseMs: 0 })
    await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Ready' })
  })

  it('are left paused by who paused them', async () => {
    host.libvirt.virsh('suspend', web)
    const paused = { phase: 'Pending', message: 'paused outside Keelson' }
    await expect.poll(() => host.told(web)).toMatchObject(paused)
    expect(host.libvirt.virsh('domstate', web)).toContain('paused')
    host.libvirt.virsh('resume', web)
    await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Ready' })
  })

  it('shut down when they are asked, and are switched off when they do not hear', async () => {
    const deaf = { disks: [], stopSeconds: 1 }
    host.want(machine(web, linked), machine(empty, deaf))
    await expect.poll(() => host.told(empty)).toMatchObject({ phase: 'Ready' })
    host.want(
      machine(web, { ...linked, isRunning: false }),
      machine(empty, { ...deaf, isRunning: false }),
    )
    const off = { phase: 'Ready', message: '', status: { state: 'Stopped', addresses: [] } }
    await expect.poll(() => host.told(empty)).toMatchObject(off)
    await expect.poll(() => host.told(web)).toMatchObject(off)
    // A guest that was switched off would not have said goodbye.
    expect(host.libvirt.virsh('domstate', '--reason', web)).toContain('(shutdown)')
    expect(host.libvirt.virsh('domstate', '--reason', empty)).toContain('(destroyed)')
  })

  it('may have all that machines can have', async () => {
    const kinds = { bus: 'Scsi', isReadOnly: false } as const
    host.want(
      machine(empty, {
        isRunning: false,
        vcpus: 2,
        cpuIds: [0, 1],
        hugepageSizeBytes: 2 * MIB,
        cpuModel: 'host-model',
        devices: ['0000:3b:00.1'],
        interfaces: linked.interfaces,
        disks: [boot, { ...boot, volume: 'cd', bus: 'Sata' }, { ...data, ...kinds }],
      }),
      machine(uidOf(4), { vcpus: 0 }),
    )
    await expect.poll(() => host.told(empty)).toMatchObject({ phase: 'Ready', message: '' })
    const message = 'VM refused: vcpus 0 is below 1'
    await expect.poll(() => host.told(uidOf(4))).toMatchObject({ phase: 'Failed', message })
    const xml = host.libvirt.virsh('dumpxml', empty)
    expect(xml).toContain("<vcpupin vcpu='1' cpuset='1'/>")
    expect(xml).toContain('<title>&lt;web&gt; &amp; &quot;2&quot;</title>')
  })

  it('are back after a crash, unless they should not be', async () => {
    const never = { disks: [], restarts: 'Never' } as const
    host.want(machine(web, { ...linked, stopSeconds: 1 }), machine(empty, never))
    await expect.poll(() => host.told(empty)).toMatchObject({ phase: 'Ready' })
    await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Ready' })
    // What cannot be understood changes nothing.
    host.want(machine(web, { vcpus: 0 }), machine(empty, never))
    const refused = { phase: 'Failed', status: { state: 'Running' } }
    await expect.poll(() => host.told(web)).toMatchObject(refused)
    host.want(machine(web, { ...linked, stopSeconds: 1 }), machine(empty, never))
    await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Ready' })
    const killedAt = Date.now()
    host.libvirt.killMachine(web)
    host.libvirt.killMachine(empty)
    const crashed = { phase: 'Failed', message: 'crashed', status: { state: 'Failed' } }
    await expect.poll(() => host.told(empty)).toMatchObject(crashed)
    const since = () => (state(web) as { startedAt?: number }).startedAt
    await expect.poll(since).toBeGreaterThan(killedAt)
    expect(host.libvirt.virsh('domstate', web)).toContain('running')
  })

  it('start by priority after a boot, and only with the consent of others', async () => {
    const [first, last] = [uidOf(5), uidOf(6)]
    const wanted = [
      machine(last, { disks: [], stopSeconds: 0 }),
      machine(first, {
        name: 'db',
        priority: 1,
        stopSeconds: 0,
        disks: [{ ...data, volume: 'db' }],
      }),
    ]
    host.makeVolume('db', { sizeBytes: MIB })
    await host.killAgent()
    host.tell({ items: wanted, isHeard: false, standings: { db: { consent: 'Unknown' } } })
    await expect.poll(() => host.told(first)?.message).toMatch('may have failed over')
    await expect.poll(() => host.told(last)?.message).toMatch('starts after db')
    host.tell({ standings: { db: { consent: 'Given' } } })
    await expect.poll(() => state(last)).toMatchObject({ state: 'Running' })
    const scores = () => [first, last].map((uid) => host.libvirt.scoreOf(uid))
    await expect.poll(scores).toEqual([100, 1_000])
    host.tell({ items: [absent(first), absent(last)], isHeard: true })
    for (const uid of [first, last])
      await expect.poll(() => host.told(uid)).toMatchObject({ phase: 'Absent' })
  })

  it('get memory while they run, and find in their TPM what they left there', async () => {
    const sealed = uidOf(7)
    const tpm = { ...data, volume: 'tpm', bus: 'Firmware' as never }
    const own = { memoryBytes: 1_024 * MIB, hasTpm: true, disks: [boot, tpm] }
    const ask = (command: string) => run(command, sealed)
    const start = async () => {
      host.want(machine(sealed, own))
      await expect.poll(() => host.ask(sealed, 'uname')).toBe('Linux')
    }
    host.makeVolume('tpm', { sizeBytes: 4 * MIB })
    await start()
    const memoryKib = async () => Number(await ask("awk '/MemTotal/ { print $2 }' /proc/meminfo"))
    const before = await memoryKib()
    host.want(machine(sealed, { ...own, memoryBytes: 1_280 * MIB }))
    await expect.poll(memoryKib).toBe(before + 256 * 1_024)

    expect(await ask('tpm define && tpm write && tpm read')).toContain('keel')
    // Nothing of it is left on the host, as on another one.
    host.want(absent(sealed))
    await expect.poll(() => host.told(sealed)).toMatchObject({ phase: 'Absent' })
    expect(host.libvirt.run('ls', '/var/lib/libvirt/swtpm')).toBe('')
    await start()
    expect(await ask('tpm read')).toContain('keel')
    host.want(absent(sealed))
    await expect.poll(() => host.told(sealed)).toMatchObject({ phase: 'Absent' })
  })

  it('go when they should, and those of others stay', async () => {
    const foreign = uidOf(3)
    const xml = host.libvirt.virsh('dumpxml', empty).replaceAll(empty, foreign)
    host.libvirt.define(xml.replace(/<metadata>.*<.metadata>/s, ''))
    host.want(machine(web, { ...linked, stopSeconds: 1 }), absent(empty), machine(foreign))
    await expect.poll(() => host.told(empty)).toMatchObject({ phase: 'Absent' })
    await expect.poll(() => host.told(foreign)).toMatchObject({ phase: 'Failed' })
    host.want(absent(web), absent(foreign))
    await expect.poll(() => host.told(web)).toMatchObject({ phase: 'Absent' })
    await expect.poll(() => host.told(foreign)).toMatchObject({ phase: 'Absent' })
    expect(host.libvirt.virsh('list', '--all', '--name').trim()).toBe(foreign)
    expect(host.vswitch.vsctl('list-ports', 'br0')).toBe('')
  })
})
