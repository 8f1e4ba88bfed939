/** Generates health data for simulated nodes: no faults, and slowly wearing disks. */
import { createHash } from 'node:crypto'
import type {
  BmcFacts,
  DiskFacts,
  DiskReading,
  HealthFacts,
  MemoryFacts,
  NicFacts,
} from '@keelson/shared/model'
import type { Rng } from '@keelson/shared/runtime'
import type { ServerModel } from './server-models.ts'

/** The node's BMC. */
export function simulateBmc({ vendor }: ServerModel, rng: Rng): BmcFacts {
  const mac = `02:${rng.hex(5).match(/../g)!.join(':')}`
  return { present: true, vendor, mac, addressSource: 'dhcp', ipmiVersion: '2.0' }
}

/** Reports every component as healthy. */
export function simulateHealth(
  { disks }: DiskFacts,
  { links }: NicFacts,
  { dimms }: MemoryFacts,
): HealthFacts {
  const well = (id: string) => ({ id, verdict: 'OK', reasons: [] }) as const
  return {
    disks: disks.map(({ uid }) => well(uid)),
    memoryModules: dimms.map(({ locator }) => well(locator)),
    links: links.filter(({ kind }) => kind === 'PHYSICAL').map(({ name }) => well(name)),
    pciDevices: [],
  }
}

/** As often as real disks are asked. */
const DISKS_ASKED_MS = 600_000

/** Disk metrics at `now`; each disk has its own age and wear. */
export function simulateDiskMetrics({ disks }: DiskFacts, now: number): readonly DiskReading[] {
  return disks.map(({ uid }) => {
    const own = createHash('sha256').update(uid).digest()
    return {
      uid,
      collectedAt: now - (now % DISKS_ASKED_MS),
      temperatureCelsius: 30 + (own.readUInt8(0) % 12),
      powerOnHours: 1_000 + own.readUInt16BE(1),
      wearUsedPercent: own.readUInt8(3) % 30,
      sparePercent: 100,
      mediaErrors: 0,
    }
  })
}
