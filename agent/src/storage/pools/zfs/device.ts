/**
 * Locates a zvol's block device, waits for it to appear, and keeps it unused during an action. The
 * kernel makes `/dev/zd16`, udev the path with the dataset's name, both a moment after the command
 * that made the volume has returned.
 */
import { constants, open, realpath } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { errnoOf, ifExists } from '../errno.ts'
import { describeHolders, findLastingOpeners } from '../holders.ts'
import type { ZfsContext } from './context.ts'
import type { Dataset } from './dataset.ts'

/** Prints a device's dataset; the ZFS udev rules use the same program. */
const ZVOL_ID_TOOL = '/lib/udev/zvol_id'
const POLL_MS = 20
const DEVICE_TIMEOUT_MS = 120_000
/** How long to wait for a device link before triggering udev again. */
const UDEV_RETRY_MS = 5_000

/** Path of a volume's device, by the name of its dataset. */
export function zvolPath(datasetName: string): string {
  return `/dev/zvol/${datasetName}`
}

/** Resolves a zvol to its kernel device, such as `/dev/zd16`; undefined if its link is missing. */
export async function readKernelDevice(datasetName: string): Promise<string | undefined> {
  return ifExists(realpath(zvolPath(datasetName)))
}

/**
 * Waits for a zvol's kernel device and verifies its identity, because the path of a deleted volume
 * points to the old device until udev has processed the rename. Throws UNAVAILABLE after two
 * minutes.
 */
export async function waitForDevice(
  context: ZfsContext,
  dataset: Dataset,
  signal: AbortSignal | undefined,
): Promise<string> {
  for (let waitedMs = 0; waitedMs < DEVICE_TIMEOUT_MS; waitedMs += POLL_MS) {
    const device = await readKernelDevice(dataset.name)
    if (device !== undefined && (await isDeviceOf(context, device, dataset))) return device

    // udev may have failed to create the link, so trigger it again every UDEV_RETRY_MS.
    const isUdevRetryDue = waitedMs % UDEV_RETRY_MS === UDEV_RETRY_MS - POLL_MS
    if (isUdevRetryDue) await retriggerUdev(context)

    await sleep(context.clock, POLL_MS, signal)
  }

  const path = zvolPath(dataset.name)
  throw new KeelsonError(
    'UNAVAILABLE',
    `${path} did not appear in ${DEVICE_TIMEOUT_MS / 1_000} s`,
    {
      details: ['check that udev is running and has the ZFS rules'],
    },
  )
}

/**
 * Makes udev process all zvols again, to create missing /dev/zvol links. udev opens each zvol to
 * learn its name, and that times out after a second while many zvols are being created or
 * destroyed. udev then creates no link, and does not retry by itself.
 */
async function retriggerUdev({ runner }: ZfsContext): Promise<void> {
  const zvolFilter = ['--subsystem-match=block', '--sysname-match=zd*']
  const args = ['trigger', '--action=change', ...zvolFilter]
  await runner.run({ file: 'udevadm', args, timeoutMs: 30_000 }).catch(() => undefined)
}

/**
 * Whether a kernel device such as `/dev/zd16` belongs to this zvol. Confirmed matches are cached.
 */
async function isDeviceOf(context: ZfsContext, device: string, dataset: Dataset): Promise<boolean> {
  if (context.knownDevices.get(dataset.guid) === device) return true

  // A failure prints no matching dataset name, so it counts as a mismatch.
  const acceptExitCodes = [0, 1, 2]
  const command = { file: ZVOL_ID_TOOL, args: [device], timeoutMs: 30_000, acceptExitCodes }
  const { stdout } = await context.runner.run(command)
  if (stdout.trim() !== dataset.name) return false

  context.knownDevices.set(dataset.guid, device)
  return true
}

/**
 * Runs `action` while holding a zvol's device exclusively, so that the zvol cannot be mounted or
 * used by another block device meanwhile. If it is already in use, throws FAILED_PRECONDITION,
 * reason `in-use`, with the holders in the details.
 */
export async function whileUnused<T>(
  context: ZfsContext,
  volume: { readonly name: string; readonly dataset: Dataset },
  signal: AbortSignal | undefined,
  action: () => Promise<T>,
): Promise<T> {
  // A zvol whose /dev/zvol link is missing can still be in use, so the check must not be skipped.
  const device = await waitForDevice(context, volume.dataset, signal)

  const inUseError = (details: readonly string[]) =>
    new KeelsonError('FAILED_PRECONDITION', `volume ${volume.name} is in use`, {
      reason: 'in-use',
      details,
    })

  const claim = await openExclusively(device)
  if (claim === undefined) throw inUseError(await describeHolders(device))

  try {
    // Programs such as QEMU open a device without O_EXCL, so the exclusive open succeeds despite
    // them.
    const openers = await findLastingOpeners(context.clock, device)
    if (openers.length > 0) throw inUseError(openers)

    return await action()
  } finally {
    await claim.close()
  }
}

/** Opens a block device with O_EXCL; undefined if it is mounted or otherwise held exclusively. */
async function openExclusively(device: string) {
  try {
    return await open(device, constants.O_RDONLY | constants.O_EXCL)
  } catch (error) {
    if (errnoOf(error) === 'EBUSY') return undefined
    throw error
  }
}
