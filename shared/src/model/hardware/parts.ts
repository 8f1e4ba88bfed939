/**
 * Flattens a node's hardware to a parts list that can be compared between nodes: no serial numbers,
 * addresses or names, and identical parts counted.
 */
import type {
  BmcFacts,
  CpuFacts,
  DiskFacts,
  HealthFacts,
  MemoryFacts,
  NicFacts,
  PartHealth,
  PciFacts,
  SystemFacts,
} from '../../gen/model/index.ts'
import { formatSize } from '../quantity.ts'
import { describeHealth } from './health.ts'
import { memoryPart } from './metrics.ts'
import type { HardwareSection } from './report.ts'

/** A part, or a setting, and what it is: "memory slot A1" and "64GiB DDR5 4800MT/s". */
export type Parts = ReadonlyMap<string, string>

/** The part that names the server model, by which nodes are grouped for comparison. */
export const SERVER_MODEL_PART = 'machine'

/** A part that differs; "-" where there is none. */
export interface PartDifference {
  readonly part: string
  readonly here: string
  readonly there: string
}

/** Stands for a part that is not there. */
export const NO_PART = '-'

/**
 * The parts of the sections that can match across nodes: without component health, and without
 * switch ports, which no two nodes share.
 */
export function comparableSections(
  sections: readonly HardwareSection[],
): readonly HardwareSection[] {
  return sections
    .filter(({ name }) => name !== 'health')
    .map((section) => {
      if (section.name !== 'nics' || section.facts === undefined) return section

      const links = section.facts.links.map(({ neighbour: _, ...link }) => link)
      return { ...section, facts: { links } }
    })
}

/** Everything that is known; a part that could not be read is absent. */
export function listHardwareParts(sections: readonly HardwareSection[]): Parts {
  return new Map(sections.flatMap(partsOfSection).filter(([, value]) => value !== ''))
}

/** Parts of either that the other has not, or has otherwise. */
export function partDifferences(here: Parts, there: Parts): readonly PartDifference[] {
  const parts = new Set([...here.keys(), ...there.keys()])
  return [...parts].flatMap((part) => {
    const [a = NO_PART, b = NO_PART] = [here.get(part), there.get(part)]
    return a === b ? [] : [{ part, here: a, there: b }]
  })
}

function partsOfSection({ facts, name }: HardwareSection): Part[] {
  if (facts === undefined) return []

  switch (name) {
    case 'system':
      return systemParts(facts)
    case 'cpu':
      return cpuParts(facts)
    case 'memory':
      return memoryParts(facts)
    case 'disks':
      return diskParts(facts)
    case 'nics':
      return portParts(facts)
    case 'pci':
      return pciParts(facts)
    case 'os':
      return [
        ['system', facts.prettyName ?? ''],
        ['kernel', facts.kernelRelease ?? ''],
      ]
    case 'bmc':
      return bmcParts(facts)
    case 'health':
      return healthParts(facts)
    case 'numa':
      return []
  }
}

type Part = readonly [part: string, value: string]

const size = (bytes: number | undefined) => (bytes === undefined ? '' : formatSize(bytes))
const words = (...all: readonly (string | 0 | false | undefined)[]) => all.filter(Boolean).join(' ')

function systemParts({ bios, product, secureBoot, tpmVersion, vendor }: SystemFacts): Part[] {
  return [
    [SERVER_MODEL_PART, words(vendor, product)],
    ['BIOS', bios?.version ?? ''],
    ['secure boot', secureBoot === undefined ? '' : secureBoot ? 'on' : 'off'],
    ['TPM', tpmVersion ?? ''],
  ]
}

function cpuParts({ packages, smt, threads }: CpuFacts): Part[] {
  return [
    ['processors', formatValueCounts(packages.map(({ modelName }) => modelName ?? ''))],
    ['microcode', formatValueCounts(packages.map(({ microcode }) => microcode ?? ''))],
    ['processor threads', String(threads)],
    ['SMT', smt ?? ''],
  ]
}

function memoryParts(facts: MemoryFacts): Part[] {
  const { dimms, emptySlots, installedBytes, persistentBytes } = facts
  const locators = [...dimms.map(({ locator }) => locator), ...emptySlots]
  const modules = dimms.map((dimm): Part => {
    const speed = dimm.configuredMts === undefined ? '' : `${dimm.configuredMts}MT/s`
    // Some boards restart slot numbering in every bank. Empty slots count, so that a slot keeps its
    // name when another module is removed.
    const isUnique = locators.filter((locator) => locator === dimm.locator).length === 1
    const slot = words(!isUnique && dimm.bank, dimm.locator)
    return [`memory slot ${slot}`, words(size(dimm.sizeBytes), dimm.type, speed)]
  })

  return [
    ['memory', size(installedBytes)],
    ['persistent memory', size(persistentBytes)],
    ...modules,
  ]
}

function bmcParts({ firmware, product, vendor }: BmcFacts): Part[] {
  return [
    ['BMC', words(vendor, product)],
    ['BMC firmware', firmware ?? ''],
  ]
}

/** Health by component ID, so that the history shows which disk began to fail. */
function healthParts({ bmc, disks, links, memoryModules, pciDevices }: HealthFacts): Part[] {
  const named = (kind: string, judged: readonly PartHealth[]) =>
    judged.map((one): Part => [`health of ${kind} ${one.id}`, describeHealth(one)])

  return [
    ...named('disk', disks),
    ...memoryModules.map((one): Part => [`health of ${memoryPart(one.id)}`, describeHealth(one)]),
    ...named('link', links),
    ...named('PCI device', pciDevices),
    ...(bmc ? [['health as the BMC tells it', describeHealth(bmc)] as const] : []),
  ]
}

function diskParts({ disks }: DiskFacts): Part[] {
  return grouped(disks, (disk) => [
    words('disks', disk.vendor, disk.model, size(disk.sizeBytes)),
    disk.firmware ? `firmware ${disk.firmware}` : '',
  ])
}

function portParts({ links }: NicFacts): Part[] {
  const ports = links.filter(({ kind }) => kind === 'PHYSICAL')
  const cables = ports.map(({ name, neighbour }): Part => {
    const to = neighbour && `${neighbour.systemName ?? neighbour.chassisId} ${neighbour.portId}`
    return [`cable of ${name}`, to ?? '']
  })

  const kinds = grouped(ports, (port) => [
    words('ports', port.driver, [port.vendorId, port.deviceId].filter(Boolean).join(':')),
    words(
      port.carrier === false ? 'no link' : port.speedMbps && `${port.speedMbps}Mb/s`,
      port.firmware && `firmware ${port.firmware}`,
    ),
  ])

  return [...kinds, ...cables]
}

function pciParts({ devices }: PciFacts): Part[] {
  return grouped(devices, (device) => [
    words('PCI', device.class, [device.vendorId, device.deviceId].filter(Boolean).join(':')),
    formatPciLink(device),
  ])
}

/** One part for all things of a kind, with how many of them are how. */
function grouped<T>(things: readonly T[], describe: (thing: T) => Part): Part[] {
  const kinds = Map.groupBy(things.map(describe), ([kind]) => kind)
  return [...kinds].map(([kind, all]) => [kind, formatValueCounts(all.map(([, value]) => value))])
}

/** Values with how often they occur, the most frequent first: "7 × 0105, 1 × 0104". */
export function formatValueCounts(values: readonly string[]): string {
  const kinds = [...Map.groupBy(values, (value) => value)]
  kinds.sort(([a, all], [b, others]) => others.length - all.length || (a < b ? -1 : 1))
  return kinds.map(([value, all]) => (value ? `${all.length} × ${value}` : all.length)).join(', ')
}

/** How fast a PCI device is connected, and how fast it could be. */
type PciLink = {
  readonly [K in 'linkGts' | 'linkWidth' | 'maxLinkGts' | 'maxLinkWidth']?: number | undefined
}

/** "16GT/sx4", and what it could be when that is more: "8GT/sx4 of 16GT/sx4". */
export function formatPciLink(device: PciLink): string {
  const now = pciLink(device.linkGts, device.linkWidth)
  const most = pciLink(device.maxLinkGts, device.maxLinkWidth)
  return now === '' || most === '' || now === most ? now : `${now} of ${most}`
}

function pciLink(gts: number | undefined, width: number | undefined): string {
  return gts === undefined || width === undefined ? '' : `${gts}GT/sx${width}`
}
