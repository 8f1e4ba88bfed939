/**
 * Extracts disk metrics from smartctl's output, whose fields differ between ATA, SCSI and NVMe and
 * between smartctl releases.
 */
import type { DiskReading } from '@keelson/shared/model'
import { compact } from '../sysfs/index.ts'
import { type AtaAttributes, parseAtaAttributes } from './ata-attributes.ts'
import type { Json } from './tool-json.ts'

/** Counters of which new errors speak against a disk. */
export const ERROR_COUNTERS = ['mediaErrors', 'reallocatedSectors', 'crcErrors'] as const
type Counter = (typeof ERROR_COUNTERS)[number]

/** Where a counter was read. Places rarely have the same number, so each is watched by itself. */
export const ERROR_SOURCES = ['log', 'statistics', 'attributes'] as const
type Source = (typeof ERROR_SOURCES)[number]

/** One counter as one place has it. */
export interface ErrorCount {
  readonly counter: Counter
  readonly source: Source
  readonly count: number
}

/** The numeric values of a SMART report. */
export interface SmartMetrics {
  readonly reading: Omit<DiskReading, 'uid' | 'collectedAt'>
  readonly errorCounts: readonly ErrorCount[]
  /** The disk's own limit of spare blocks; 0 for one that has none. */
  readonly spareLimitPercent?: number
  /** The lowest of the disk's own limits. */
  readonly warmestCelsius?: number
}

const NVME = 'nvme_smart_health_information_log'
const SCSI_ERRORS = 'scsi_error_counter_log'
/** NVMe counts thousands of 512-byte units. */
const NVME_UNIT_BYTES = 512_000

/** Reads the numbers of `smartctl -j -x`. */
export function parseSmartMetrics(json: Json): SmartMetrics {
  const nvme = (key: string) => json.at(NVME, key).count()
  const attributes = parseAtaAttributes(json)
  const statistic = statisticsOf(json)
  const errors: Readonly<Record<Counter, Readonly<Partial<Record<Source, number | undefined>>>>> = {
    mediaErrors: {
      log: nvme('media_errors') ?? scsiErrors(json),
      statistics: statistic('Number of Reported Uncorrectable Errors'),
      attributes: attributes.count('mediaErrors'),
    },
    reallocatedSectors: {
      log: json.at('scsi_grown_defect_list').count(),
      attributes: attributes.count('reallocatedSectors'),
    },
    crcErrors: { attributes: attributes.count('crcErrors') },
  }

  const best = (counter: Counter) =>
    ERROR_SOURCES.map((source) => errors[counter][source]).find((count) => count !== undefined)

  const { sparePercent, spareLimitPercent } = spareOf(json, attributes)
  return compact({
    reading: compact({
      temperatureCelsius: temperatureOf(json, statistic),
      powerOnHours: json.at('power_on_time', 'hours').count() ?? nvme('power_on_hours'),
      wearUsedPercent:
        nvme('percentage_used') ??
        statistic('Percentage Used Endurance Indicator') ??
        json.at('scsi_percentage_used_endurance_indicator').count() ??
        (isWellKnown(json)
          ? (attributes.wearUsedPercent ?? json.at('endurance_used', 'current_percent').count())
          : undefined),
      sparePercent,
      mediaErrors: best('mediaErrors'),
      reallocatedSectors: best('reallocatedSectors'),
      pendingSectors: pendingOf(json, attributes),
      crcErrors: best('crcErrors'),
      unsafeShutdowns: nvme('unsafe_shutdowns') ?? attributes.count('unsafeShutdowns'),
      bytesWritten: bytesWritten(json, statistic),
    }),
    errorCounts: ERROR_COUNTERS.flatMap((counter) =>
      ERROR_SOURCES.flatMap((source) => {
        const count = errors[counter][source]
        return count === undefined ? [] : [{ counter, source, count }]
      }),
    ),
    spareLimitPercent,
    warmestCelsius: warmestOf(json),
  })
}

/** smartctl guesses percentages from attributes, also where it does not know what they are. */
function isWellKnown(json: Json): boolean {
  return json.at('in_smartctl_database').flag() !== false
}

/** Spare blocks; an ATA disk without a limit has none that it could fall below. */
function spareOf(json: Json, attributes: AtaAttributes) {
  const sparePercent = json.at(NVME, 'available_spare').count()
  const spareLimitPercent = json.at(NVME, 'available_spare_threshold').count()
  if (sparePercent !== undefined) return { sparePercent, spareLimitPercent }
  if (!isWellKnown(json)) return {}
  if (attributes.sparePercent !== undefined) return attributes

  const spare = json.at('spare_available')
  return {
    sparePercent: spare.at('current_percent').count(),
    spareLimitPercent: spare.at('threshold_percent').count() ?? 0,
  }
}

/** Some write Kelvin; 0 and 255 stand for a disk without a thermometer. */
function celsius(value: number | undefined): number | undefined {
  if (value === undefined || value === 0 || value === 255) return undefined
  return value > 255 ? value - 273 : value
}

type Statistic = (name: string) => number | undefined

/** A SCSI disk may have several thermometers and no other word of them. */
function temperatureOf(json: Json, statistic: Statistic): number | undefined {
  const reports = json
    .at('scsi_environmental_reports')
    .entries()
    .flatMap(([name, report]) =>
      name.startsWith('temperature') ? (celsius(report.at('current').count()) ?? []) : [],
    )

  return (
    celsius(json.at('temperature', 'current').count()) ??
    (reports.length > 0 ? Math.max(...reports) : undefined) ??
    celsius(json.at(NVME, 'temperature').count()) ??
    celsius(statistic('Current Temperature')) ??
    celsius(json.at('ata_sct_status', 'temperature', 'current').count())
  )
}

function warmestOf(json: Json): number | undefined {
  const limits = [
    json.at('temperature', 'drive_trip'),
    json.at('scsi_temperature', 'drive_trip'),
    json.at('temperature', 'op_limit_max'),
  ].flatMap((limit) => celsius(limit.count()) ?? [])

  return limits.length === 0 ? undefined : Math.min(...limits)
}

/** Sectors that could not be read and wait to be replaced; several places may know of some. */
function pendingOf(json: Json, { count }: AtaAttributes): number | undefined {
  const known = [
    count('pendingSectors'),
    json.at('ata_pending_defects_log', 'count').count(),
    json.at('scsi_pending_defects', 'count').count(),
    json.at('pending_defects', 'count').count(),
  ].filter((one) => one !== undefined)

  return known.length === 0 ? undefined : Math.max(...known)
}

function bytesWritten(json: Json, statistic: Statistic): number | undefined {
  const units = json.at(NVME, 'data_units_written').count()
  const sectors = statistic('Logical Sectors Written')
  const gigabytes = json.at(SCSI_ERRORS, 'write', 'gigabytes_processed').count()
  const written =
    (units === undefined ? undefined : units * NVME_UNIT_BYTES) ??
    (sectors === undefined
      ? undefined
      : sectors * (json.at('logical_block_size').count() ?? 512)) ??
    (gigabytes === undefined ? undefined : Math.round(gigabytes * 1e9))

  return written !== undefined && written <= Number.MAX_SAFE_INTEGER ? written : undefined
}

/** Valid device statistics of ATA by name. */
function statisticsOf(json: Json): Statistic {
  const pages = json.at('ata_device_statistics', 'pages').list()
  const rows = pages.flatMap((page) => page.at('table').list())
  const valid = rows.filter((row) => row.at('flags', 'valid').flag() !== false)
  const byName = new Map(valid.map((row) => [row.at('name').text(), row.at('value').count()]))
  return (name) => byName.get(name)
}

function scsiErrors(json: Json): number | undefined {
  const counts = ['read', 'write', 'verify'].flatMap(
    (kind) => json.at(SCSI_ERRORS, kind, 'total_uncorrected_errors').count() ?? [],
  )

  return counts.length === 0 ? undefined : counts.reduce((sum, count) => sum + count, 0)
}
