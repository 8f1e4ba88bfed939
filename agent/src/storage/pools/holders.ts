/** Finds and describes what holds a block device open. */
import { readdir, readFile, readlink } from 'node:fs/promises'
import { basename } from 'node:path'
import { type Clock, sleep, systemClock } from '@keelson/shared/runtime'
import { listDescriptors, listPids, readProcessFile } from '../../processes/index.ts'
import { findMounts, type Mount } from './mounts.ts'

/** A brief probe of a device, such as udev's after each change, ends within this time. */
const PROBE_DURATION_MS = 500
/** Long enough for several probes in a row. */
const CLOSE_TIMEOUT_MS = 2_000
const POLL_MS = 100
/** Processes are inspected in batches, because sequential reads are slow on a busy event loop. */
const PROCESSES_PER_BATCH = 32

/** One sentence per holder of a device that is known to be busy; never empty. */
export async function describeHolders(devicePath: string): Promise<string[]> {
  const holders = [
    ...(await findKernelUses(devicePath)),
    ...(await emptyOnError(findOpeners(devicePath))),
  ]
  if (holders.length > 0) return holders
  return [`${devicePath} is held by the kernel, perhaps mounted in another mount namespace`]
}

/**
 * Describes each mount, stacked device, swap area and process that uses a block device. Returns an
 * empty list if the device is unused, or is only opened briefly.
 */
export async function findHolders(devicePath: string): Promise<string[]> {
  const kernelUses = await findKernelUses(devicePath)
  const openers = await emptyOnError(findOpeners(devicePath))
  if (openers.length === 0) return kernelUses

  // Look again after a pause, to ignore processes such as udev that only probe the device.
  await sleep(systemClock, PROBE_DURATION_MS)

  const laterOpeners = await emptyOnError(findOpeners(devicePath))
  return [...kernelUses, ...openers.filter((opener) => laterOpeners.includes(opener))]
}

/**
 * Waits briefly until no other process has the device open, because udev and LVM's scans open any
 * device for a moment. Describes the processes that still have it open when the time is up.
 */
export async function findLastingOpeners(clock: Clock, devicePath: string): Promise<string[]> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const openers = await findOpeners(devicePath)
    if (openers.length === 0 || waitedMs >= CLOSE_TIMEOUT_MS) return openers

    await sleep(clock, POLL_MS)
  }
}

/** Describes the kernel's uses of a device: mounts, stacked devices and swap. */
async function findKernelUses(devicePath: string): Promise<string[]> {
  const uses = await Promise.all([
    emptyOnError(findMounts(devicePath).then((mounts) => mounts.map(mountedAt))),
    emptyOnError(describeStackedDevices(devicePath)),
    emptyOnError(readFile('/proc/swaps', 'utf8').then((text) => describeSwapUse(text, devicePath))),
  ])

  // The same mount is seen in every namespace that was copied from another.
  return [...new Set(uses.flat())]
}

const mountedAt = ({ mountPoint }: Mount) => `mounted at ${mountPoint}`
const emptyOnError = (list: Promise<string[]>): Promise<string[]> => list.catch(() => [])

/** Describes the block devices, such as device-mapper targets, that are built on this device. */
async function describeStackedDevices(devicePath: string): Promise<string[]> {
  const names = await readdir(`/sys/class/block/${basename(devicePath)}/holders`)
  return names.map((name) => `used by block device ${name}`)
}

/** Returns a description if `swaps`, the text of /proc/swaps, lists the device. */
function describeSwapUse(swaps: string, devicePath: string): string[] {
  return swaps.split('\n').some((line) => line.startsWith(`${devicePath} `)) ? ['used as swap'] : []
}

/**
 * Describes each process, other than the agent, that has the device open. Processes in other
 * containers are found only if the agent runs as the host's root user.
 */
async function findOpeners(devicePath: string): Promise<string[]> {
  const pids = await listPids()
  const openers: string[] = []
  while (pids.length > 0) {
    const batch = pids.splice(0, PROCESSES_PER_BATCH).map((pid) => describeOpener(pid, devicePath))
    openers.push(...(await Promise.all(batch)).flat())
  }

  return openers
}

/**
 * Returns, for example, `['open by process 42 (qemu)']` if the process has the device open. Returns
 * an empty list if it does not, or if the process is the agent itself.
 */
async function describeOpener(pid: number, devicePath: string): Promise<string[]> {
  if (pid === process.pid) return []

  const descriptors = await listDescriptors(pid)
  const targets = await Promise.all(
    descriptors.map((fd) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => '')),
  )
  if (!targets.includes(devicePath)) return []

  const command = (await readProcessFile(pid, 'comm')) || '?'
  return [`open by process ${pid} (${command.trim()})`]
}
