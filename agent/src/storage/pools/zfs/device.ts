/**
 * Locates a zvol's block device, waits for it to appear, and keeps it unused during an action. The
 * kernel makes `/dev/zd16`, udev the path with the dataset's name, both a moment after the command
 * that made the volume has returned.
 */
import { constants, open, realpath } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { errnoOf, ifExists } from '../errno.ts'
import { describeHolders, findOpeners } from '../holders.ts'
import type { ZfsContext } from './context.ts'
import type { Dataset } from './dataset.ts'

/** Prints a device's dataset; the ZFS udev rules use the same program. */
const IDENTIFY = '/lib/udev/zvol_id'
const POLL_MS = 20
const NODE_TIMEOUT_MS = 120_000
/** How long udev may take before it is asked again. */
const UDEV_MS = 5_000
/** Long enough for what udev looks up in a device after each change. */
const OPENERS_TIMEOUT_MS = 2_000

/** Path of a volume's device, by the name of its dataset. */
export function zvolPath(datasetName: string): string {
  return `/dev/zvol/${datasetName}`
}

/** What that path leads to at the moment, such as `/dev/zd16`. */
export async function readKernelDevice(datasetName: string): Promise<string | undefined> {
  return ifExists(realpath(zvolPath(datasetName)))
}

/**
 * Resolves to a volume's device once it is there, and certainly this volume's: until udev has seen
 * a rename, the path of a removed volume still leads to its old device. Raises UNAVAILABLE after
 * two minutes.
 */
export async function waitForDevice(
  context: ZfsContext,
  dataset: Dataset,
  signal: AbortSignal | undefined,
): Promise<string> {
  for (let waitedMs = 0; waitedMs < NODE_TIMEOUT_MS; waitedMs += POLL_MS) {
    const device = await readKernelDevice(dataset.name)
    if (device !== undefined && (await isDeviceOf(context, device, dataset))) return device
    if (waitedMs % UDEV_MS === UDEV_MS - POLL_MS) await askUdevAgain(context)

    await sleep(context.clock, POLL_MS, signal)
  }

  const path = zvolPath(dataset.name)
  throw new KeelsonError('UNAVAILABLE', `${path} did not appear in ${NODE_TIMEOUT_MS / 1_000} s`, {
    details: ['check that udev is running and has the ZFS rules'],
  })
}

/**
 * ZFS gives up opening a device after a second when many volumes come and go at once. If that was
 * udev asking for its name, the path is missing, and udev does not look again by itself.
 */
async function askUdevAgain({ runner }: ZfsContext): Promise<void> {
  const only = ['--subsystem-match=block', '--sysname-match=zd*']
  const command = { file: 'udevadm', args: ['trigger', '--action=change', ...only] }
  await runner.run({ ...command, timeoutMs: 30_000 }).catch(() => undefined)
}

async function isDeviceOf(context: ZfsContext, device: string, dataset: Dataset): Promise<boolean> {
  if (context.knownDevices.get(dataset.guid) === device) return true

  const acceptExitCodes = [0, 1, 2]
  const command = { file: IDENTIFY, args: [device], timeoutMs: 30_000, acceptExitCodes }
  const { stdout } = await context.runner.run(command)
  if (stdout.trim() !== dataset.name) return false

  context.knownDevices.set(dataset.guid, device)
  return true
}

/**
 * Runs an action on an unused volume, which cannot be mounted or stacked on meanwhile. Throws
 * FAILED_PRECONDITION, reason `in-use`, with the holders in the details.
 */
export async function whileUnused<T>(
  context: ZfsContext,
  volume: { readonly name: string; readonly datasetName: string },
  action: () => Promise<T>,
): Promise<T> {
  const device = await readKernelDevice(volume.datasetName)
  if (device === undefined) return action()

  const inUse = (details: readonly string[]) =>
    new KeelsonError('FAILED_PRECONDITION', `volume ${volume.name} is in use`, {
      reason: 'in-use',
      details,
    })

  const claim = await openExclusively(device)
  if (claim === undefined) throw inUse(await describeHolders(device))

  try {
    // Programs such as hypervisors open a device without claiming it.
    for (let waitedMs = 0; ; waitedMs += POLL_MS) {
      const openers = await findOpeners(device)
      if (openers.length === 0) break
      if (waitedMs >= OPENERS_TIMEOUT_MS) throw inUse(openers)

      await sleep(context.clock, POLL_MS)
    }

    return await action()
  } finally {
    await claim.close()
  }
}

async function openExclusively(device: string) {
  try {
    return await open(device, constants.O_RDONLY | constants.O_EXCL)
  } catch (error) {
    if (errnoOf(error) === 'EBUSY') return undefined
    throw error
  }
}
