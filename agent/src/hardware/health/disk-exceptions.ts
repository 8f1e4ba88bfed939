/**
 * Separates a disk's SMART failure predictions from mere warnings. SCSI sends both as
 * "informational exceptions", which smartctl reports as a failed test; the T10 additional sense
 * codes distinguish them. NVMe has a bit for each. Messages contain no changing numbers, because
 * verdicts are part of the inventory.
 */
import type { Json } from './tool-json.ts'

/** The failure predictions and warnings of a disk; usually none. */
export interface DiskExceptions {
  readonly predictsFailure: boolean
  /** Whether it is hotter or colder than it may be. */
  readonly isBeyondTemperature: boolean
  /** Other conditions that need attention. */
  readonly warnings: readonly string[]
}

const NONE: DiskExceptions = { predictsFailure: false, isBeyondTemperature: false, warnings: [] }
const PREDICTS: DiskExceptions = { ...NONE, predictsFailure: true }
const TEMPERATURE: DiskExceptions = { ...NONE, isBeyondTemperature: true }

/** Reads the assessment of `smartctl -j`, of whichever kind of disk. */
export function parseDiskExceptions(json: Json): DiskExceptions {
  const status = json.at('smart_status')
  const warning =
    json.at('nvme_smart_health_information_log', 'critical_warning').count() ??
    status.at('nvme', 'value').count()
  if (warning !== undefined) return nvmeExceptions(warning)
  if (status.at('passed').flag() !== false) return NONE

  const code = status.at('scsi', 'asc').count()
  if (code !== undefined) return scsiExceptions(code, status.at('scsi', 'ascq').count() ?? 0)
  return isOnlyHeat(json) ? TEMPERATURE : PREDICTS
}

/** An ATA disk fails its test for any attribute that its maker marked so, also for temperature. */
function isOnlyHeat(json: Json): boolean {
  const failed = json
    .at('ata_smart_attributes', 'table')
    .list()
    .filter((row) => row.at('when_failed').text() === 'now')
    .filter((row) => row.at('flags', 'prefailure').flag() !== false)

  return (
    failed.length > 0 && failed.every((row) => /temperature/i.test(row.at('name').text() ?? ''))
  )
}

const NVME_TEMPERATURE = 0b10
/** Concerns the memory-mapped region, not the data on the disk. */
const NVME_MEMORY_REGION = 0b10_0000

function nvmeExceptions(bits: number): DiskExceptions {
  return {
    predictsFailure: (bits & ~(NVME_TEMPERATURE | NVME_MEMORY_REGION)) !== 0,
    isBeyondTemperature: (bits & NVME_TEMPERATURE) !== 0,
    warnings: bits & NVME_MEMORY_REGION ? ['its persistent memory region is unreliable'] : [],
  }
}

const FAILURE_PREDICTED = 0x5d
const WARNING = 0x0b
/** The value that a disk sends for a requested test alarm. */
const ONLY_A_TEST = 0xff

/** Temperature qualifiers of WARNING: specified, critical and operating limits. */
const TEMPERATURES: readonly number[] = [0x01, 0x0a, 0x0b, 0x0c, 0x0d]

const WARNINGS: Readonly<Record<number, string>> = {
  2: 'its enclosure is degraded',
  3: 'its background self-test failed',
  4: 'a background scan found a medium error',
  5: 'a background scan found a medium error',
  6: 'its cache would not outlast a power cut',
  7: 'the backup power of its cache is degraded',
  8: 'it expects to lose power',
  9: 'one of its statistics reached a limit',
  14: 'humidity is out of range',
  15: 'humidity is out of range',
  16: 'humidity is out of range',
  17: 'humidity is out of range',
  18: 'its firmware is at risk',
  19: 'its firmware has no valid signature',
  20: 'the state of one of its parts changed',
}

function scsiExceptions(code: number, qualifier: number): DiskExceptions {
  if (code === FAILURE_PREDICTED && qualifier !== ONLY_A_TEST) return PREDICTS
  if (code === WARNING && TEMPERATURES.includes(qualifier)) return TEMPERATURE

  const known = code === WARNING ? WARNINGS[qualifier] : undefined
  if (known !== undefined) return { ...NONE, warnings: [known] }

  if (code === FAILURE_PREDICTED) {
    return {
      ...NONE,
      warnings: ['its failure prediction is set to a test, which hides a real one'],
    }
  }

  const hex = (value: number) => value.toString(16).toUpperCase().padStart(2, '0')
  return { ...NONE, warnings: [`its own warning ${hex(code)}h/${hex(qualifier)}h`] }
}
