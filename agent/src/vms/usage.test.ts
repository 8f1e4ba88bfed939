import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import { systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { createCollector } from '../hardware/collector.ts'
import { createLibvirtNode, type LibvirtNode } from './testing/index.ts'
import { createVmUsageSource, parseVmUsage } from './usage.ts'

const directory = mkdtempSync(join(tmpdir(), 'keelson-use-'))
const runner = createLocalRunner({ clock: systemClock })
const UID = '0b5c4f6e-0d8e-4c36-9d35-6a4f2f7a1c11'
const DISK = join(directory, 'disk')
let node: LibvirtNode

/** A VM without an OS, whose firmware reads the disk in search of one. */
const vm = (name: string) => `<domain type='qemu'><name>${name}</name>
  <memory unit='MiB'>64</memory><vcpu>1</vcpu><os><type arch='x86_64' machine='q35'>hvm</type></os>
  <devices><disk type='file' device='disk'><driver name='qemu' type='raw'/><source file='${DISK}'/>
  <target dev='vda' bus='virtio'/><shareable/></disk></devices></domain>`

beforeAll(async () => {
  writeFileSync(DISK, '')
  truncateSync(DISK, 2 ** 20)
  node = await createLibvirtNode(directory, process.pid)
  for (const name of [UID, 'of-somebody-else']) node.define(vm(name))
})
afterAll(async () => {
  await node.stop()
  rmSync(directory, { recursive: true, force: true })
})

it('reports the usage of running VMs that Keelson manages', async () => {
  const use = createVmUsageSource(node.uri, systemClock)
  onTestFinished(use.probe.close!)
  await use.probe.ask()
  expect(use.current()?.machines).toEqual([])
  for (const name of [UID, 'of-somebody-else']) node.virsh('start', name)
  const [observed] = await expect
    .poll(async () => {
      await use.probe.ask()
      return use.current()?.machines.filter(({ diskReads }) => diskReads > 0)
    })
    .toHaveLength(1)
    .then(() => use.current()!.machines)

  expect(observed).toMatchObject({ uid: UID, diskWrites: 0, receivedBytes: 0 })
  expect(observed!.cpuSeconds).toBeGreaterThan(0)
  expect(observed!.memoryBytes).toBeGreaterThan(2 ** 20)

  // Without a balloon driver, the guest reports no memory statistics.
  expect(observed!.guestMemoryBytes).toBeUndefined()

  const collector = createCollector({
    sysroot: directory,
    clock: systemClock,
    runner,
    guestUsage: { machines: createVmUsageSource(node.uri, systemClock) },
  })

  const probe = collector.probes.find(({ name }) => name === use.probe.name)!
  onTestFinished(probe.close!)
  await probe.ask()
  expect(collector.readings('n1').machines?.machines).toMatchObject([{ uid: UID }])
  node.killDaemon()
  await use.probe.ask()
  expect(use.current()).toBeUndefined()
  expect(use.problem()).toMatch(/connect|socket|end of file/i)
})

it('sums counters over disks and interfaces, and excludes caches from guest memory usage', () => {
  const lines = [
    'state.state=1',
    'cpu.time=90500000000',
    'balloon.rss=2048',
    'balloon.available=1000',
    'balloon.usable=600',
    'block.count=2',
    'net.count=2',
    'block.0.rd.bytes=10',
    'block.1.rd.bytes=5',
    'block.0.wr.reqs=3',
    'block.1.wr.reqs=4',
    'net.0.rx.bytes=7',
    'net.1.rx.bytes=1',
    'net.1.tx.bytes=2',
    'block.0.path=/dev/a=b',
  ]

  const text = `Domain: '${UID}'\n  ${lines.join('\n  ')}\n\nDomain: 'other'\n  state.state=1\n`
  expect(parseVmUsage("Domain: 'by-hand'\n  state.state=1\n").foreignMachines).toBe('by-hand')
  expect(parseVmUsage(text).machines).toEqual([
    {
      uid: UID,
      cpuSeconds: 90.5,
      memoryBytes: 2_097_152,
      guestMemoryBytes: 409_600,
      diskReadBytes: 15,
      diskWrittenBytes: 0,
      diskReads: 0,
      diskWrites: 7,
      receivedBytes: 8,
      sentBytes: 2,
    },
  ])
})

it('wraps a counter around at 8 PiB, which is the most that a heartbeat may report', () => {
  const stats = ['state.state=1', 'block.count=1', `block.0.rd.bytes=${2 ** 53 + 4096}`]
  const { machines } = parseVmUsage(`Domain: '${UID}'\n  ${stats.join('\n  ')}\n`)
  expect(machines).toMatchObject([{ diskReadBytes: 4096 }])
})
