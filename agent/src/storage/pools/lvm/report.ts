/**
 * Parses `lvm fullreport` for one volume group. It takes one process, whereas `vgs`, `pvs` and
 * `lvs` could disagree.
 */
import { KeelsonError } from '@keelson/shared/errors'

/** Arguments of the report that `parseReport` reads. */
export const REPORT_ARGUMENTS: readonly string[] = [
  '--reportformat',
  'json',
  '--units',
  'b',
  '--nosuffix',
  ...columns('vg', 'vg_name,vg_uuid,vg_tags,vg_size,vg_free,vg_extent_size,vg_missing_pv_count'),
  ...columns('pv', 'pv_name,pv_missing,pv_size,pv_free'),
  ...columns(
    'lv',
    'lv_name,lv_tags,lv_size,lv_layout,lv_active,pool_lv,origin,data_percent,metadata_percent,' +
      'lv_metadata_size,lv_when_full,lv_health_status,lv_check_needed,lv_skip_activation',
  ),
  // These two subreports cannot be disabled, only reduced to fewer columns.
  ...columns('seg', 'lv_name,seg_pe_ranges,zero'),
  ...columns('pvseg', 'pv_name'),
]

/** The `lvm fullreport` arguments that select the comma-separated `fields` for one subreport. */
function columns(report: string, fields: string): string[] {
  return ['--configreport', report, '-o', fields]
}

/** A volume group with its physical and logical volumes. */
export interface VolumeGroup {
  readonly name: string
  readonly uuid: string
  readonly tags: readonly string[]
  readonly sizeBytes: number
  readonly freeBytes: number
  readonly extentBytes: number
  /** The number of missing physical volumes. */
  readonly missingDiskCount: number
  /** The physical volumes that are present. */
  readonly disks: readonly GroupDisk[]
  readonly volumes: readonly LogicalVolume[]
}

/** A disk of a volume group. */
export interface GroupDisk {
  readonly path: string
  readonly sizeBytes: number
  /** Space not allocated to any logical volume. */
  readonly freeBytes: number
}

/** A logical volume. LVM's hidden internal volumes are not listed. */
export interface LogicalVolume {
  readonly name: string
  readonly tags: readonly string[]
  readonly sizeBytes: number
  readonly isActive: boolean
  /** Whether only `--ignoreactivationskip` activates it. */
  readonly skipsActivation: boolean
  readonly isThinPool: boolean
  /** For thin volumes: the name of the thin pool. */
  readonly poolName: string | undefined
  /** For snapshots: the name of the origin LV. */
  readonly origin: string | undefined
  /** Used fraction of the data space, 0 to 1; known only to the kernel, while the LV is active. */
  readonly dataShare: number | undefined
  /** Used fraction of a thin pool's metadata space, 0 to 1. */
  readonly metadataShare: number | undefined
  readonly metadataBytes: number
  /** Physical extents, such as `/dev/sdb:0-24`. */
  readonly ranges: readonly string[]
  /** For thin pools: whether writes fail at once when it is full, instead of waiting. */
  readonly errorsWhenFull: boolean
  /** For thin pools: whether blocks are zeroed before a volume gets them. */
  readonly zeroes: boolean
  /** Health problems that LVM reports. */
  readonly problems: readonly string[]
}

type Row = Readonly<Record<string, string>>
type Section = 'vg' | 'pv' | 'lv' | 'seg'

/** Parses the output of `lvm fullreport`; undefined if it contains no volume group. */
export function parseReport(text: string): VolumeGroup | undefined {
  const { report } = parseJson(text)
  const sections = report[0]
  const group = sections?.vg?.[0]
  if (sections === undefined || group === undefined) return undefined

  const segments = Map.groupBy(sections.seg ?? [], (segment) => segment.lv_name)
  return {
    name: group.vg_name ?? '',
    uuid: group.vg_uuid ?? '',
    tags: splitList(group.vg_tags),
    sizeBytes: Number(group.vg_size),
    freeBytes: Number(group.vg_free),
    extentBytes: Number(group.vg_extent_size),
    missingDiskCount: Number(group.vg_missing_pv_count),
    disks: (sections.pv ?? [])
      .filter((disk) => disk.pv_missing === '')
      .map((disk) => ({
        path: disk.pv_name ?? '',
        sizeBytes: Number(disk.pv_size),
        freeBytes: Number(disk.pv_free),
      })),
    volumes: (sections.lv ?? []).map((row) => parseVolume(row, segments.get(row.lv_name) ?? [])),
  }
}

function parseJson(text: string): {
  readonly report: readonly Partial<Record<Section, readonly Row[]>>[]
} {
  try {
    return JSON.parse(text)
  } catch (cause) {
    throw new KeelsonError('INTERNAL', 'the lvm report is not valid JSON', { cause })
  }
}

/** Builds a logical volume from its row in `lvm fullreport` and the rows of its segments. */
function parseVolume(row: Row, segments: readonly Row[]): LogicalVolume {
  const layout = splitList(row.lv_layout)
  const health = row.lv_health_status ?? ''

  // LVM prints a false flag as an empty string, and one that it cannot determine as "unknown".
  const needsCheck = row.lv_check_needed !== '' && row.lv_check_needed !== 'unknown'
  return {
    name: row.lv_name ?? '',
    tags: splitList(row.lv_tags),
    sizeBytes: Number(row.lv_size),
    isActive: row.lv_active === 'active',
    skipsActivation: Boolean(row.lv_skip_activation),
    isThinPool: layout.includes('thin') && layout.includes('pool'),
    poolName: row.pool_lv || undefined,
    origin: row.origin || undefined,
    dataShare: percentToFraction(row.data_percent),
    metadataShare: percentToFraction(row.metadata_percent),
    metadataBytes: Number(row.lv_metadata_size),
    ranges: segments.flatMap((segment) => segment.seg_pe_ranges?.split(' ').filter(Boolean) ?? []),
    errorsWhenFull: row.lv_when_full === 'error',
    zeroes: segments.some((segment) => segment.zero === 'zero'),
    problems: [...(health === '' ? [] : [health]), ...(needsCheck ? ['check needed'] : [])],
  }
}

function splitList(text: string | undefined): string[] {
  return text ? text.split(',') : []
}

function percentToFraction(percent: string | undefined): number | undefined {
  return percent ? Number(percent) / 100 : undefined
}
