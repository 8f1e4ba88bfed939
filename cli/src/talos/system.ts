/** Builds the system, CPU, memory, PCI and OS inventory sections from Talos resources. Pure. */
import { compact, INVENTORY_KERNEL_MODULES, isPlaceholder } from '@keelson/shared/hardware'
import {
  type CpuFacts,
  type CpuPackage,
  type Dimm,
  formatSize,
  type MemoryFacts,
  type OsFacts,
  type PciDevice,
  type PciFacts,
  type SystemFacts,
} from '@keelson/shared/model'
import type { CPUInfo } from '@keelson/shared/talos-api'
import { asBoolean, asWholeNumber, type Spec, textOf } from './spec.ts'
import type { TalosView } from './view.ts'

/** A text of the firmware that says something. */
function firmwareText(spec: Spec, key: string): string | undefined {
  const text = textOf(spec, key)
  return text === undefined || isPlaceholder(text) ? undefined : text
}

/** Section "system". */
export function systemFacts({ list }: TalosView): SystemFacts {
  const [system] = list('system')
  const [security] = list('security')
  const text = (key: string) => system && firmwareText(system.spec, key)
  return compact({
    vendor: text('manufacturer'),
    product: text('productName'),
    version: text('version'),
    sku: text('skuNumber'),
    serial: text('serialnumber'),
    uuid: text('uuid')?.toLowerCase(),
    secureBoot: security && asBoolean(security.spec, 'secureBoot'),
  })
}

/**
 * The "cpu" section, from the kernel's CPU list. If that has no sockets (ARM), the firmware's CPU
 * list is used instead.
 */
export function cpuFacts({ answers, list }: TalosView): CpuFacts | undefined {
  const { cpus } = answers
  const named = cpus.some(({ physicalId }) => physicalId !== '')
  const packages = named ? packagesOf(cpus) : list('processors').flatMap(processorOf)
  const sum = (count: (each: CpuPackage) => number) =>
    packages.reduce((total, each) => total + count(each), 0)

  const [first] = cpus
  const bits = /(\d+) bits physical, (\d+) bits virtual/.exec(first?.addressSizes ?? '')
  const flags = first?.flags.filter((flag) => cpus.every((cpu) => cpu.flags.includes(flag))) ?? []
  if (packages.length === 0) return undefined
  return compact({
    architecture: flags.includes('lm') ? 'x86_64' : undefined,
    sockets: packages.length,
    cores: sum(({ cores }) => cores),
    threads: sum(({ threads }) => threads),
    packages,
    cpus: [],
    caches: [],
    flags: flags.sort(),
    vulnerabilities: {},
    physicalAddressBits: bits ? Number(bits[1]) : undefined,
    virtualAddressBits: bits ? Number(bits[2]) : undefined,
  })
}

function packagesOf(cpus: readonly CPUInfo[]): readonly CpuPackage[] {
  const number = (text: string) => (/^\d+$/.test(text) ? Number(text) : undefined)
  const sockets = Map.groupBy(cpus, ({ physicalId }) => Number(physicalId))
  return [...sockets]
    .sort(([a], [b]) => a - b)
    .map(([id, members]) => {
      const { vendorId, modelName, cpuFamily, model, stepping } = members[0]!
      const microcode = [...new Set(members.map((cpu) => cpu.microcode))].sort().join(',')
      return compact({
        id,
        vendor: vendorId || undefined,
        modelName: modelName || undefined,
        family: number(cpuFamily),
        model: number(model),
        stepping: number(stepping),
        microcode: microcode || undefined,
        cores: new Set(members.map(({ coreId }) => coreId)).size,
        threads: members.length,
      })
    })
}

/** Empty sockets have no cores. */
function processorOf({ spec }: { readonly spec: Spec }, id: number): readonly CpuPackage[] {
  const cores = asWholeNumber(spec, 'coreEnabled') ?? asWholeNumber(spec, 'coreCount')
  if (cores === undefined || cores === 0) return []

  const threads = asWholeNumber(spec, 'threadCount') ?? cores
  const vendor = firmwareText(spec, 'manufacturer')
  return [compact({ id, vendor, modelName: firmwareText(spec, 'productName'), cores, threads })]
}

/**
 * The kernel uses at least this fraction of installed memory. Less means that some modules are
 * persistent memory; Talos does not report module types.
 */
const USABLE_PART = 0.75

/** Section "memory"; an empty slot is a module without a size. */
export function memoryFacts({ answers, list, gap }: TalosView): MemoryFacts {
  const modules = list('memoryModules')
  const dimms = modules.flatMap(({ id, spec }): Dimm[] => {
    const mebibytes = asWholeNumber(spec, 'sizeMiB')
    if (mebibytes === undefined || mebibytes === 0) return []
    return [
      compact({
        locator: textOf(spec, 'deviceLocator') ?? id,
        bank: firmwareText(spec, 'bankLocator'),
        sizeBytes: mebibytes * 2 ** 20,
        speedMts: asWholeNumber(spec, 'speed'),
        manufacturer: firmwareText(spec, 'manufacturer'),
        partNumber: firmwareText(spec, 'productName'),
        serial: firmwareText(spec, 'serialNumber'),
      }),
    ]
  })

  const known = dimms.length > 0
  if (!known) gap('dimms', 'the firmware of this node describes no memory module')

  const { memoryBytes: totalBytes = Number.POSITIVE_INFINITY } = answers
  const moduleBytes = dimms.reduce((sum, { sizeBytes = 0 }) => sum + sizeBytes, 0)
  const isPlain = moduleBytes * USABLE_PART <= totalBytes
  if (!isPlain) {
    const sizes = `${formatSize(moduleBytes)}, of which the kernel uses ${formatSize(totalBytes)}`
    gap('installedBytes', `the modules have ${sizes}: some are persistent memory`)
  }

  return compact({
    totalBytes: answers.memoryBytes,
    installedBytes: known && isPlain ? moduleBytes : undefined,
    slots: known ? modules.length : undefined,
    dimms,
    emptySlots: modules.filter(({ spec }) => !asWholeNumber(spec, 'sizeMiB')).map(({ id }) => id),
    hugePages: [],
  })
}

/** Section "pci". */
export function pciFacts({ list, gap }: TalosView): PciFacts {
  const devices = list('pciDevices').map(({ id, spec }): PciDevice => {
    const [base = '', sub = ''] = [textOf(spec, 'class_id'), textOf(spec, 'subclass_id')]
    return compact({
      address: id,
      class: base === '' ? undefined : `${base}${sub.replace(/^0x/, '')}`,
      vendorId: textOf(spec, 'vendor_id'),
      deviceId: textOf(spec, 'product_id'),
      driver: textOf(spec, 'driver'),
    })
  })

  gap('devices.class', 'Talos reports class and subclass, but not the programming interface')
  const isDisplay = (device: PciDevice) => device.class?.startsWith('0x03') ?? false
  return {
    devices,
    gpus: devices.filter(isDisplay).map(({ address }) => ({ pciAddress: address })),
  }
}

/** Section "os". */
export function osFacts({ list, gap }: TalosView): OsFacts {
  const only = (name: Parameters<typeof list>[0], key: string) => {
    const [first] = list(name)
    return first && textOf(first.spec, key)
  }

  const version = only('version', 'version')
  const loaded = new Set(list('modules').map(({ id }) => id))
  gap('modules', 'Talos lists loaded modules, without their version; others may be built in')

  const [time] = list('time')
  return compact({
    hostname: only('hostname', 'hostname'),
    distribution: 'talos',
    distributionVersion: version,
    prettyName: version && `Talos (${version})`,
    bootId: only('bootId', 'bootID'),
    taints: [],
    modules: INVENTORY_KERNEL_MODULES.map((name) =>
      loaded.has(name) ? { name, state: 'LOADED' as const } : { name },
    ),
    clock: compact({ synchronized: time && asBoolean(time.spec, 'synced') }),
    watchdogs: [],
  })
}
