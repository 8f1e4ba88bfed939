/**
 * Queries ATA, SCSI, NVMe and RAID member disks with smartctl, without waking sleeping disks. Its
 * exit status is a bit mask of mostly findings, so only the JSON output counts.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { ControllerDisk } from '@keelson/shared/model'
import { compact } from '../sysfs/index.ts'
import { type DiskExceptions, parseDiskExceptions } from './disk-exceptions.ts'
import { parseSmartMetrics, type SmartMetrics } from './smart-metrics.ts'
import { type Json, parseJson } from './tool-json.ts'

/** A disk's SMART data. */
export interface SmartReport extends SmartMetrics, DiskExceptions {
  readonly identity: Omit<ControllerDisk, 'uid' | 'controller' | 'device'>
}

/** Asleep: the previous result still applies. Silence: the reason that there is no data. */
export type SmartResult =
  | { readonly kind: 'answer'; readonly answer: SmartReport }
  | { readonly kind: 'asleep' }
  | { readonly kind: 'silence'; readonly reason: string }

/** No other answer has this exit status: smartctl stops at the first of its two lowest bits. */
const ASLEEP = 3
/** Exit statuses are findings, not failures. */
export const SMARTCTL_EXIT_CODES = Array.from({ length: 256 }, (_, status) => status)
/** A failing disk retries for a long time; exceeding this timeout is itself a symptom. */
export const TIMEOUT_MS = 30_000

/**
 * Queries a disk. `device` is a path, with smartctl's device type for a disk behind a controller.
 */
export async function querySmart(
  runner: CommandRunner,
  device: { readonly path: string; readonly type?: string },
  signal?: AbortSignal,
): Promise<SmartResult> {
  const type = device.type === undefined ? [] : ['-d', device.type]
  const args = ['-j', '-x', '-n', `standby,${ASLEEP}`, ...type, device.path]
  const options = { timeoutMs: TIMEOUT_MS, acceptExitCodes: SMARTCTL_EXIT_CODES, signal }
  try {
    const { exitCode, stdout } = await runner.run({ file: 'smartctl', args, ...options })
    return exitCode === ASLEEP ? { kind: 'asleep' } : parseSmart(stdout)
  } catch (error) {
    signal?.throwIfAborted()
    return { kind: 'silence', reason: KeelsonError.from(error).message }
  }
}

/** Reads `smartctl -j -x`. */
export function parseSmart(output: string): SmartResult {
  const json = parseJson(output)
  if (json.value === undefined) {
    return { kind: 'silence', reason: 'smartctl gave no readable answer' }
  }

  const numbers = parseSmartMetrics(json)
  const hasStatus = json.at('smart_status', 'passed').flag() !== undefined
  if (!hasStatus && Object.keys(numbers.reading).length === 0) {
    const message = json.at('smartctl', 'messages', 'string').text()
    return { kind: 'silence', reason: message ?? 'the disk does not report its health' }
  }

  const answer = { ...numbers, ...parseDiskExceptions(json), identity: identityOf(json) }
  return { kind: 'answer', answer }
}

/** What it says it is; a SCSI disk has the same words in every release, under other names. */
function identityOf(json: Json): SmartReport['identity'] {
  const first = (...keys: readonly string[]) =>
    keys.map((key) => json.at(key).text()).find((text) => text !== undefined)

  return compact({
    vendor: first('scsi_vendor', 'vendor'),
    // Of SCSI disks most releases write the maker into the name of the model.
    model: first('scsi_product', 'product', 'model_name', 'scsi_model_name'),
    serial: first('serial_number'),
    firmware: first('firmware_version', 'scsi_revision', 'revision'),
    sizeBytes: json.at('user_capacity', 'bytes').count(),
  })
}
