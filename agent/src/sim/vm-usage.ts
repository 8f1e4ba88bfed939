/** Generates usage and port traffic metrics for simulated VMs, each with its own varying load. */

import { createHash } from 'node:crypto'
import type {
  DesiredItem,
  HardwareReadings,
  MachineReading,
  PortReading,
} from '@keelson/shared/model'
import { type ItemSpec, presentSpecs } from '@keelson/shared/node-items'

/** Metrics of the VMs in these items that should run. */
export type SimulatedVmUsage = (
  items: readonly DesiredItem[],
  now: number,
) => Pick<HardwareReadings, 'machines' | 'ports'>

type Guest = ItemSpec<'machine'>

const PORTS_MS = 60_000
const MIB = 2 ** 20
const PACKET_BYTES = 900
const BLOCK_BYTES = 16_384
const WAVE_MS = 17 * 60_000

/** Counts the usage of each VM from when it is first seen. */
export function simulateVmUsage(): SimulatedVmUsage {
  const startedAt = new Map<string, number>()
  let toldPortsAt = Number.NEGATIVE_INFINITY

  return (items, collectedAt) => {
    const running = [...presentSpecs('machine', items)].flatMap(([uid, guest]) =>
      guest.isRunning ? { guest, uid } : [],
    )

    const named = new Set(running.map(({ uid }) => uid))
    for (const uid of startedAt.keys()) {
      if (!named.has(uid)) startedAt.delete(uid)
    }

    const vms = running.map(({ guest, uid }) => {
      const since = startedAt.get(uid) ?? collectedAt
      startedAt.set(uid, since)
      return { guest, reading: inventVm(uid, guest, since, collectedAt) }
    })

    const tellsPorts = collectedAt - toldPortsAt >= PORTS_MS
    if (tellsPorts) toldPortsAt = collectedAt
    return {
      machines: { collectedAt, machines: vms.map(({ reading }) => reading) },
      ...(tellsPorts && {
        ports: {
          collectedAt,
          ports: vms
            .flatMap(({ guest, reading }) => portsOf(guest, reading))
            .sort((a, b) => (a.id < b.id ? -1 : 1)),
        },
      }),
    }
  }
}

function inventVm(uid: string, guest: Guest, since: number, now: number): MachineReading {
  const { memoryBytes, vcpus } = guest
  const own = createHash('sha256').update(uid).digest()

  /** From 0 to 1, deterministic for each VM. */
  const part = (index: number) => own.readUInt8(index) / 255
  const phase = 2 * Math.PI * part(0)

  /** What has come together at that many a second, half of it more and less in turns. */
  const total = (perSecond: number) => {
    const wave = (at: number) => Math.cos((2 * Math.PI * at) / WAVE_MS + phase)
    const waveMs = ((wave(since) - wave(now)) * WAVE_MS) / (4 * Math.PI)
    return (perSecond * (now - since + waveMs)) / 1_000
  }

  const bytes = (perSecond: number) => Math.round(total(perSecond))

  // Most are quiet, and few are not.
  const diskReadBytes = bytes(40 * MIB * part(1) ** 4)
  const diskWrittenBytes = bytes(20 * MIB * part(2) ** 3)
  return {
    uid,
    cpuSeconds: total(vcpus * 0.6 * part(3) ** 2),
    memoryBytes: Math.round(memoryBytes * (0.5 + 0.45 * part(4))),
    guestMemoryBytes: Math.round(memoryBytes * (0.2 + 0.6 * part(4))),
    diskReadBytes,
    diskWrittenBytes,
    diskReads: Math.round(diskReadBytes / BLOCK_BYTES),
    diskWrites: Math.round(diskWrittenBytes / BLOCK_BYTES),
    receivedBytes: bytes(12 * MIB * part(5) ** 4),
    sentBytes: bytes(30 * MIB * part(6) ** 4),
  }
}

/** Divides the VM's traffic among its ports. */
function portsOf({ interfaces }: Guest, reading: MachineReading): readonly PortReading[] {
  const share = (bytes: number) => Math.floor(bytes / interfaces.length)
  const [receivedBytes, sentBytes] = [share(reading.receivedBytes), share(reading.sentBytes)]
  return interfaces.flatMap(({ port: id }) =>
    id
      ? {
          id,
          receivedBytes,
          sentBytes,
          receivedPackets: Math.ceil(receivedBytes / PACKET_BYTES),
          sentPackets: Math.ceil(sentBytes / PACKET_BYTES),
          receivedDrops: 0,
          sentDrops: 0,
          receivedErrors: 0,
          sentErrors: 0,
        }
      : [],
  )
}
