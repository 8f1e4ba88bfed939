/** Formats the disks, partitions and holders in a hardware report. */
import {
  type ControllerDisk,
  type DiskFacts,
  type DiskHolder,
  type DiskPartition,
  type DiskReading,
  DiskUsage,
  DiskZoning,
  diskHolderKindToJSON,
  diskIdentityToJSON,
  diskTransportToJSON,
  diskUsageToJSON,
  diskZoningToJSON,
  type HardwareReadings,
  type PhysicalDisk,
} from '@keelson/shared/api'
import {
  type Column,
  count,
  type Description,
  enumLabel,
  size,
  upperCaseEnumLabel,
  yesNo,
} from '../../../output/index.ts'

/** All disks, their health data, and then all partitions. */
export function describeDisks(
  { controllerDisks, disks }: DiskFacts,
  metrics: HardwareReadings | undefined,
  to: Description,
): void {
  if (disks.length === 0) return to.line('no disks')

  to.table(diskColumns, disks)
  to.section('Behind RAID controllers:', (inner) => inner.table(controllerColumns, controllerDisks))

  const names = new Map([
    ...disks.map(({ kernelName, uid }) => [uid, kernelName] as const),
    ...controllerDisks.map(({ device, uid }) => [uid, device] as const),
  ])

  const told = (metrics?.disks ?? []).map((reading) => ({
    ...reading,
    name: names.get(reading.uid) ?? reading.uid,
  }))

  to.section('SMART data:', (inner) => inner.table(readingColumns, told))

  const partitions = disks.flatMap((disk) =>
    disk.partitions.map((partition) => ({ disk, partition })),
  )

  to.section('Partitions:', (inner) => inner.table(partitionColumns, partitions))
}

const diskColumns: readonly Column<PhysicalDisk>[] = [
  { title: 'DISK', cell: ({ kernelName }) => kernelName },
  { title: 'SIZE', cell: ({ sizeBytes }) => size(sizeBytes), right: true },
  { title: 'USAGE', cell: formatDiskUsage, tone: (text) => (text === 'FREE' ? 'good' : 'plain') },
  { title: 'SIGNATURE', cell: ({ signature }) => signature },
  { title: 'HELD-BY', cell: ({ holders }) => holdersOf(holders) },
  { title: 'MOUNT', cell: ({ mountPoint }) => mountPoint ?? '' },
  {
    title: 'TRANSPORT',
    cell: ({ transport }) => upperCaseEnumLabel(diskTransportToJSON(transport), 'DISK_TRANSPORT_'),
  },
  { title: 'MEDIUM', cell: formatDiskMedium },
  { title: 'SECTORS', cell: sectorsOf },
  { title: 'MODEL', cell: ({ vendor, model }) => [vendor, model].filter(Boolean).join(' ') },
  { title: 'SERIAL', cell: ({ serial }) => serial ?? '' },
  { title: 'FIRMWARE', cell: ({ firmware }) => firmware ?? '' },
  {
    title: 'KNOWN-BY',
    cell: ({ identity }) => enumLabel(diskIdentityToJSON(identity), 'DISK_IDENTITY_').toLowerCase(),
  },
  { title: 'BAY', cell: ({ bay }) => (bay ? `${bay.enclosure}/${bay.slot}` : ''), wide: true },
  { title: 'NUMA', cell: ({ numaNode }) => count(numaNode), right: true, wide: true },
  { title: 'DISCARD', cell: ({ discard }) => yesNo(discard), wide: true },
  { title: 'VOLATILE-CACHE', cell: (disk) => yesNo(disk.volatileWriteCache), wide: true },
  { title: 'READ-ONLY', cell: ({ readOnly }) => yesNo(readOnly), wide: true },
  { title: 'REMOVABLE', cell: ({ removable }) => yesNo(removable), wide: true },
  { title: 'WWID', cell: ({ wwid }) => wwid ?? '', wide: true },
  { title: 'PATHS', cell: pathsOf, wide: true },
  { title: 'UID', cell: ({ uid }) => uid, wide: true },
  { title: 'LINKS', cell: ({ links }) => links.join(','), wide: true },
]

const controllerColumns: readonly Column<ControllerDisk>[] = [
  { title: 'DISK', cell: ({ device }) => device },
  { title: 'SIZE', cell: ({ sizeBytes }) => size(sizeBytes), right: true },
  { title: 'MODEL', cell: ({ vendor, model }) => [vendor, model].filter(Boolean).join(' ') },
  { title: 'SERIAL', cell: ({ serial }) => serial ?? '' },
  { title: 'FIRMWARE', cell: ({ firmware }) => firmware ?? '' },
  { title: 'CONTROLLER', cell: ({ controller }) => controller ?? '' },
]

const percent = (value: number | undefined) => (value === undefined ? '' : `${value}%`)

const readingColumns: readonly Column<DiskReading & { readonly name: string }>[] = [
  { title: 'DISK', cell: ({ name }) => name },
  { title: 'WEAR', cell: ({ wearUsedPercent }) => percent(wearUsedPercent), right: true },
  { title: 'SPARE', cell: ({ sparePercent }) => percent(sparePercent), right: true },
  { title: 'TEMP', cell: (disk) => celsius(disk.temperatureCelsius), right: true },
  { title: 'HOURS', cell: ({ powerOnHours }) => count(powerOnHours), right: true },
  { title: 'WRITTEN', cell: ({ bytesWritten }) => size(bytesWritten), right: true },
  { title: 'MEDIA-ERRORS', cell: ({ mediaErrors }) => count(mediaErrors), right: true },
  { title: 'REALLOCATED', cell: (disk) => count(disk.reallocatedSectors), right: true },
  { title: 'PENDING', cell: ({ pendingSectors }) => count(pendingSectors), right: true },
  { title: 'CRC-ERRORS', cell: ({ crcErrors }) => count(crcErrors), right: true },
  { title: 'POWER-CUTS', cell: (disk) => count(disk.unsafeShutdowns), right: true, wide: true },
]

function celsius(value: number | undefined): string {
  return value === undefined ? '' : `${value}°C`
}

/** A disk that could not be examined is never taken for a free one. */
/** What a disk is used for, as a word in capitals. */
export function formatDiskUsage({ usage }: PhysicalDisk): string {
  if (usage === DiskUsage.DISK_USAGE_UNSPECIFIED) return 'not-known'
  return upperCaseEnumLabel(diskUsageToJSON(usage), 'DISK_USAGE_')
}

/** What the data is on: "flash", "7200rpm", … */
export function formatDiskMedium({ rotational, rpm, zoning, raid }: PhysicalDisk): string {
  const { DISK_ZONING_UNSPECIFIED, DISK_ZONING_NONE } = DiskZoning
  const zoned = zoning !== DISK_ZONING_UNSPECIFIED && zoning !== DISK_ZONING_NONE
  const spin = rpm === undefined ? 'spinning' : `${rpm}rpm`
  return [
    rotational === undefined ? '' : rotational ? spin : 'flash',
    zoned ? enumLabel(diskZoningToJSON(zoning), 'DISK_ZONING_') : '',
    raid?.level ?? '',
  ]
    .filter((part) => part !== '')
    .join(',')
}

function sectorsOf({ logicalBlockBytes, physicalBlockBytes }: PhysicalDisk): string {
  if (logicalBlockBytes === undefined) return ''
  return `${logicalBlockBytes}/${physicalBlockBytes ?? '?'}`
}

function pathsOf({ paths }: PhysicalDisk): string {
  return paths
    .map((path) =>
      [path.kernelName, path.pciAddress, path.scsiAddress, path.state].filter(Boolean).join('@'),
    )
    .join(',')
}

function holdersOf(holders: readonly DiskHolder[]): string {
  return holders
    .map(
      ({ kind, name }) =>
        `${upperCaseEnumLabel(diskHolderKindToJSON(kind), 'DISK_HOLDER_KIND_')}:${name}`,
    )
    .join(',')
}

const partitionColumns: readonly Column<{
  readonly disk: PhysicalDisk
  readonly partition: DiskPartition
}>[] = [
  { title: 'PARTITION', cell: ({ partition }) => partition.kernelName },
  { title: 'DISK', cell: ({ disk }) => disk.kernelName },
  { title: 'SIZE', cell: ({ partition }) => size(partition.sizeBytes), right: true },
  { title: 'CONTENT', cell: ({ partition }) => partition.content ?? '' },
  { title: 'MOUNT', cell: ({ partition }) => partition.mountPoint ?? '' },
  { title: 'HELD-BY', cell: ({ partition }) => holdersOf(partition.holders) },
  { title: 'LABEL', cell: ({ partition }) => partition.label ?? '' },
  { title: 'START', cell: ({ partition }) => count(partition.startBytes), right: true, wide: true },
  { title: 'TYPE', cell: ({ partition }) => partition.type ?? '', wide: true },
  { title: 'UUID', cell: ({ partition }) => partition.uuid ?? '', wide: true },
]
