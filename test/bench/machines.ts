/**
 * What it costs to have machines started by agents, beside the same done by hand with
 * virsh: with real guests, which are emulated where there is no KVM.
 */

import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createTwoNodes, type MigrationTestNode, type TwoNodes } from '@keelson/agent/vms/testing'
import type { DesiredItem } from '@keelson/shared/model'
import { until } from '../programs/index.ts'
import { installTools } from '../suites/packages.ts'
import type { Note } from './figures.ts'
import { median, timed } from './measure.ts'

const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 11)
const UID = '00000000-0000-4000-8000-0000000000be'
/** Agents leave alone what does not carry their mark. */
const BY_HAND = '00000000-0000-4000-8000-0000000000bf'
const DISK = { bus: 'Virtio', isReadOnly: false } as const
/** A small VM whose guest counts on its disk. */
export const SPEC = {
  name: 'bench',
  isRunning: true,
  restarts: 'Always',
  vcpus: 1,
  memoryBytes: 2 ** 27,
  cpuModel: 'qemu64',
  hugepageSizeBytes: 0,
  cpuIds: [],
  devices: [],
  interfaces: [],
  stopSeconds: 1,
  disks: [
    { ...DISK, name: 'boot', volume: 'boot', isReadOnly: true },
    { ...DISK, name: 'data', volume: 'data' },
  ],
} as const
const GONE: DesiredItem = { kind: 'machine', uid: UID, intent: 'Absent', spec: {} }
const wanted = (change: object = {}): DesiredItem => ({
  kind: 'machine',
  uid: UID,
  intent: 'Present',
  spec: { ...SPEC, ...change },
})

/** Measures machines. */
export async function benchMachines(note: Note): Promise<void> {
  installTools(['agent/src/vms', 'test/bench/machines'])
  const own: number[] = []
  const byHand: number[] = []
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-'))
  const two = await createTwoNodes(directory, UID)
  try {
    // Agents run long before machines come.
    for (const host of two.hosts) host.want(GONE)
    for (const host of two.hosts) await isGone(host)

    for (let round = 0; round < ROUNDS; round++) {
      own.push(await timed(() => startByAgent(two)))
      const [from] = two.hosts
      const xml = from.libvirt
        .virsh('dumpxml', '--inactive', UID)
        .replaceAll(UID, BY_HAND)
        .replace(/<metadata>.*<\/metadata>/s, '')

      from.want(GONE)
      await isGone(from)
      byHand.push(await timed(() => startByHand(two, xml)))
      from.libvirt.virsh('destroy', BY_HAND)
      from.libvirt.virsh('undefine', BY_HAND)
    }
  } finally {
    await two.stop()
  }

  const name = 'machines: start to the first line of the guest'
  note({ name, value: median(own), unit: 'ms', peer: median(byHand), better: 'lower', goal: 1.2 })
}

/** The guest counts on a disk; one that starts goes on where the last one was. */
export function nextNumber(two: TwoNodes): () => Promise<unknown> {
  const before = two.counted()
  return () => until('the guest counts', async () => two.counted() > before || undefined)
}

async function startByAgent(two: TwoNodes): Promise<void> {
  const counts = nextNumber(two)
  two.hosts[0].want(wanted())
  await counts()
}

async function startByHand(two: TwoNodes, xml: string): Promise<void> {
  const counts = nextNumber(two)
  two.hosts[0].libvirt.define(xml)
  two.hosts[0].libvirt.virsh('start', BY_HAND)
  await counts()
}

const isGone = (host: MigrationTestNode) =>
  until('the machine is gone', async () => host.told()?.phase === 'Absent' || undefined)
