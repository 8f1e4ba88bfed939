/**
 * Generates a simulated node's hardware report: plausible, complete enough for every view, and
 * deterministic for its name. Nothing is read from the real hardware.
 */
import { createHash } from 'node:crypto'
import type {
  CpuFacts,
  FactsBySection,
  HardwareInventory,
  HardwareReadings,
  HardwareSection,
  MemoryFacts,
  NumaFacts,
  OsFacts,
  SectionName,
  SystemFacts,
} from '@keelson/shared/model'
import { NO_METRICS, SECTION_NAMES } from '@keelson/shared/model'
import { type Rng, seededRng } from '@keelson/shared/runtime'
import { fakeSerialNumber, range, simulateDisks, simulateNics, simulatePci } from './devices.ts'
import {
  correctedErrors,
  flappingLinkGaps,
  type HardwareFault,
  withHardwareFaults,
  withWear,
} from './hardware-faults.ts'
import { simulateBmc, simulateDiskMetrics, simulateHealth } from './health.ts'
import { simulateSensors } from './sensors.ts'
import { DEFAULT_SERVER_MODELS, type ServerModel } from './server-models.ts'

/** A simulated server. */
export interface SimulatedHardware {
  readonly inventory: HardwareInventory
  readonly cpuCount: number
  readonly memoryBytes: number
  /** Metrics at `now` for a server that booted at `bootedAt`. */
  readings(now: number, bootedAt: number): HardwareReadings
  /** The same server's inventory with these faults. */
  inventoryWith(faults: ReadonlySet<HardwareFault>, now: number): HardwareInventory
  /** The metrics, including those of the BMC and the memory controllers. */
  allMetrics(now: number, bootedAt: number, faults: ReadonlySet<HardwareFault>): HardwareReadings
}

const OS = 'Talos (v1.12.0, simulated)'
const KERNEL = '6.18.9-talos'
/** What firmware and kernel keep for themselves. */
const USABLE_PART = 0.985

/** What the operating system calls itself. */
export const SIMULATED_OS = `${OS}, Linux ${KERNEL}`

/** The hardware for a node name, of the given server model or a default one. */
export function simulateHardware(
  node: string,
  createdAt: number,
  wanted?: ServerModel,
): SimulatedHardware {
  const rng = seededRng(createHash('sha256').update(node).digest().readUInt32BE(0))
  const usual = DEFAULT_SERVER_MODELS[Math.floor(rng.next() * DEFAULT_SERVER_MODELS.length)]!
  const shape = wanted ?? usual
  const memoryBytes = Math.floor(shape.dimms.count * shape.dimms.sizeBytes * USABLE_PART)
  const parts = {
    system: inventSystem(shape, rng),
    cpu: inventCpu(shape),
    numa: inventNuma(shape, memoryBytes),
    memory: inventMemory(shape, memoryBytes, rng),
    disks: simulateDisks(shape, rng),
    nics: simulateNics(shape, rng, node),
    pci: simulatePci(shape),
    os: inventOs(node, rng),
  }

  const facts: FactsBySection = {
    ...parts,
    bmc: simulateBmc(shape, rng),
    health: simulateHealth(parts.disks, parts.nics, parts.memory),
  }

  const sections = SECTION_NAMES.map((name) => sectionOf(name, facts, createdAt))
  const readings = (now: number, bootedAt: number) => ({
    ...inventMetrics(node, shape, facts.nics, memoryBytes, now, bootedAt),
    disks: simulateDiskMetrics(facts.disks, now),
  })

  return {
    inventory: { node, collectedAt: createdAt, sections },
    inventoryWith(faults, now) {
      const changed = withHardwareFaults(facts, faults)
      return {
        node,
        collectedAt: now,
        sections: sections.map((section) =>
          changed[section.name] === facts[section.name]
            ? section
            : sectionOf(section.name, changed, now),
        ),
      }
    },
    cpuCount: threadsOf(shape),
    memoryBytes,
    readings,
    allMetrics: (now, bootedAt, faults) => ({
      ...readings(now, bootedAt),
      disks: withWear(simulateDiskMetrics(facts.disks, now), facts.disks, faults),
      memoryModules: correctedErrors(facts.memory, faults),
      bmc: simulateSensors(node, threadsOf(shape), now),
    }),
  }
}

function sectionOf(name: SectionName, facts: FactsBySection, now: number): HardwareSection {
  const text = JSON.stringify(facts[name])
  const sha256 = createHash('sha256').update(text).digest('hex')
  const gaps = name === 'nics' ? flappingLinkGaps(facts.nics) : []
  const status = gaps.length > 0 ? 'PARTIAL' : 'OK'
  const meta = { name, sha256, collectMs: 0, status, gaps, collectedAt: now } as const
  return { name, meta, facts: facts[name] } as HardwareSection
}

function threadsOf({ cpu }: ServerModel): number {
  return cpu.sockets * cpu.coresPerSocket * threadsPerCore(cpu)
}

function threadsPerCore(cpu: ServerModel['cpu']): number {
  return cpu.threadsPerCore ?? 2
}

function inventSystem(shape: ServerModel, rng: Rng): SystemFacts {
  const { vendor, product, bios } = shape
  return {
    vendor,
    product,
    serial: fakeSerialNumber(rng),
    uuid: rng.uuid(),
    bios,
    board: { vendor, name: 'mainboard', serial: fakeSerialNumber(rng, 14) },
    chassis: { vendor, type: 'Rack Mount Chassis', serial: fakeSerialNumber(rng) },
    bootMode: 'UEFI',
    secureBoot: true,
    tpmVersion: '2.0',
    hypervisor: '',
  }
}

function inventCpu(shape: ServerModel): CpuFacts {
  const { cpu } = shape
  const threads = threadsOf(shape)
  const cores = cpu.sockets * cpu.coresPerSocket
  const { vendor, modelName, family, model, stepping, microcode, baseKhz, maxKhz } = cpu
  const one = { vendor, modelName, family, model, stepping, microcode, baseKhz, maxKhz }
  const ofSocket = { cores: cpu.coresPerSocket, threads: cpu.coresPerSocket * threadsPerCore(cpu) }
  return {
    architecture: 'x86_64',
    sockets: cpu.sockets,
    cores,
    threads,
    packages: range(cpu.sockets).map((id) => ({ id, ...one, ...ofSocket })),
    cpus: range(threads).map((id) => ({
      id,
      online: true,
      package: socketOf(shape, id),
      core: id % cores,
      numaNode: socketOf(shape, id),
      isolated: false,
      tickless: false,
      governor: 'performance',
    })),
    caches: range(cpu.sockets).map((socket) => ({
      level: 3,
      kind: 'UNIFIED',
      sizeBytes: cpu.cacheBytes,
      sharedCpus: cpusOf(shape, socket),
    })),
    flags: cpu.flags,
    vulnerabilities: {
      spectre_v2: 'Mitigation: Enhanced / Automatic IBRS',
      meltdown: 'Not affected',
    },
    smt: threadsPerCore(cpu) > 1 ? 'on' : 'notsupported',
  }
}

/** Logical CPUs are numbered core by core over all sockets, then their second threads. */
function socketOf({ cpu }: ServerModel, id: number): number {
  return Math.floor((id % (cpu.sockets * cpu.coresPerSocket)) / cpu.coresPerSocket)
}

function cpusOf({ cpu }: ServerModel, socket: number): string {
  const cores = cpu.sockets * cpu.coresPerSocket
  const parts = range(threadsPerCore(cpu)).map((thread) => {
    const first = thread * cores + socket * cpu.coresPerSocket
    return `${first}-${first + cpu.coresPerSocket - 1}`
  })

  return parts.join(',')
}

function inventNuma(shape: ServerModel, memoryBytes: number): NumaFacts {
  const { sockets } = shape.cpu
  return {
    nodes: range(sockets).map((id) => ({
      id,
      cpus: cpusOf(shape, id),
      memoryBytes: Math.floor(memoryBytes / sockets),
      distances: range(sockets).map((other) => (other === id ? 10 : 21)),
      hugePages: [{ pageBytes: 2 ** 30, total: 0 }],
    })),
  }
}

function inventMemory({ dimms }: ServerModel, totalBytes: number, rng: Rng): MemoryFacts {
  const { ecc = true } = dimms
  return {
    totalBytes,
    installedBytes: dimms.count * dimms.sizeBytes,
    slots: dimms.count,
    errorCorrection: ecc ? 'Multi-bit ECC' : 'None',
    dimms: range(dimms.count).map((slot) => ({
      locator: `${slot % 2 === 0 ? 'A' : 'B'}${Math.floor(slot / 2) + 1}`,
      sizeBytes: dimms.sizeBytes,
      type: dimms.speedMts > 4_000 ? 'DDR5' : 'DDR4',
      formFactor: 'DIMM',
      ecc,
      speedMts: dimms.speedMts,
      configuredMts: dimms.speedMts,
      manufacturer: 'Samsung',
      serial: fakeSerialNumber(rng, 8),
      rank: 2,
    })),
    emptySlots: [],
    hugePages: [{ pageBytes: 2 ** 30, total: 0 }],
  }
}

function inventOs(node: string, rng: Rng): OsFacts {
  const loaded = (name: string, version?: string) =>
    ({ name, state: 'LOADED', ...(version && { version }) }) as const

  return {
    hostname: node,
    distribution: 'talos',
    distributionVersion: '1.12.0',
    prettyName: OS,
    kernelRelease: KERNEL,
    machineId: rng.hex(16),
    taints: [],
    modules: [loaded('drbd', '9.2.14'), loaded('kvm'), loaded('openvswitch')],
    kvmDevice: true,
    kvmNested: false,
    clock: { source: 'tsc', service: 'simulated', synchronized: true },
    watchdogs: [],
  }
}

function inventMetrics(
  node: string,
  shape: ServerModel,
  nics: FactsBySection['nics'],
  totalBytes: number,
  now: number,
  bootedAt: number,
): HardwareReadings {
  // A slow wave with a different phase on each node.
  const phase = createHash('sha256').update(node).digest().readUInt8(1)
  const load = threadsOf(shape) * (0.2 + 0.1 * Math.sin(now / 600_000 + phase))
  const rounded = Math.round(load * 100) / 100

  // The counters follow the integral of that wave.
  const busyUntil = (at: number): number => at / 5_000 - 60 * Math.cos(at / 600_000 + phase)
  const cpuBusySeconds = Math.max(0, busyUntil(now) - busyUntil(bootedAt))
  const links = nics.links
    .filter(({ kind }) => kind === 'PHYSICAL')
    .map(({ name }) => ({
      name,
      carrierChanges: 1,
      receivedBytes: Math.round(cpuBusySeconds * 60e6),
      sentBytes: Math.round(cpuBusySeconds * 90e6),
    }))

  return {
    node,
    collectedAt: now,
    memory: { totalBytes, availableBytes: Math.floor(totalBytes * 0.8) },
    load: { oneMinute: rounded, fiveMinutes: rounded, fifteenMinutes: rounded, cpuBusySeconds },
    uptimeSeconds: Math.floor((now - bootedAt) / 1_000),
    clock: { synchronized: true, offsetUs: 0 },
    ...NO_METRICS,
    links,
  }
}
