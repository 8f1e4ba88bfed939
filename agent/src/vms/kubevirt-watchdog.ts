/**
 * Self-fencing for KubeVirt VMs. They are not in the node's desired state, so the watchdog finds
 * them by their disks: it kills each QEMU in a pod that has a volume without quorum open.
 */
import { readlink, stat } from 'node:fs/promises'
import { type ReconcileLoop, startReconcileLoop } from '@keelson/shared/runtime'
import { listDescriptors, listPids, readProcessFile } from '../processes/index.ts'
import type { ClusterView, Environment } from '../reconcile/index.ts'

/** How long a KubeVirt VM keeps running without quorum. The coordinator waits twice as long. */
export const WATCHDOG_MS = 30_000

/** Tells the coordinator that this node's KubeVirt VMs may fail over on loss of quorum. */
export const KUBEVIRT_WATCHDOG_CAPABILITY = 'kubevirt-watchdog'

const CHECK_MS = 2_000
/** The kernel's fixed ID of the initial PID namespace. */
const HOST_PID_NAMESPACE = 'pid:[4026531836]'
/** KubeVirt names a domain NAMESPACE_NAME. */
const KUBEVIRT_DOMAIN = /\0-name\0guest=[a-z0-9-]+_[a-z0-9.-]+,/
/** Matches /proc/PID/status of a QEMU in a container, whose NSpid line has a second PID. */
const QEMU_IN_POD = /^Name:\tqemu.*\nNSpid:\t\d+\t\d+/s

export interface KubeVirtWatchdogOptions extends Pick<Environment, 'clock' | 'log' | 'rng'> {
  readonly cluster: Pick<ClusterView, 'isCoordinatorConnected' | 'isOnHold' | 'standings'>
  /** The path of a volume's device, if it has one. */
  readonly deviceOf: (volume: string) => string | undefined
}

/** Whether the agent sees the processes of pods, which the watchdog depends on. */
export async function seesPodProcesses(): Promise<boolean> {
  return (await readlink('/proc/self/ns/pid').catch(() => '')) === HOST_PID_NAMESPACE
}

/**
 * Starts the loop that kills KubeVirt VMs while this node has neither a coordinator nor quorum on
 * their volumes. The loop continues after a kill, because KubeVirt may restart the VM on this node.
 */
export function startKubeVirtWatchdog(options: KubeVirtWatchdogOptions): ReconcileLoop {
  const { clock, log, rng } = options
  return startReconcileLoop({
    name: 'KubeVirt watchdog',
    clock,
    rng,
    periodMs: CHECK_MS,
    backoff: { initialMs: CHECK_MS, maximumMs: CHECK_MS },
    pass: createKubeVirtFencer(options),
    onError: (err) => log.warn({ err }, 'the watchdog failed to kill a KubeVirt VM'),
  })
}

/**
 * Returns the watchdog's periodic check. While no coordinator is connected, it kills every KubeVirt
 * QEMU process that uses a volume which has had no quorum for `WATCHDOG_MS`.
 */
export function createKubeVirtFencer(options: KubeVirtWatchdogOptions): () => Promise<void> {
  const { clock, cluster, deviceOf, log } = options
  let quorumLostAt = new Map<string, number>()

  return async () => {
    const now = clock.now()

    // `standings` has the local DRBD state by volume name. "Refused" means that quorum is lost.
    const withoutQuorum = [...cluster.standings()].filter(
      ([, { peerVerdict }]) => peerVerdict === 'Refused',
    )

    // Keep the time at which each volume lost quorum, and forget volumes that have regained it.
    quorumLostAt = new Map(
      withoutQuorum.map(([volume]) => [volume, quorumLostAt.get(volume) ?? now]),
    )

    const overdue = [...quorumLostAt].filter(([, at]) => now - at >= WATCHDOG_MS)
    if (overdue.length === 0 || cluster.isCoordinatorConnected() || cluster.isOnHold?.()) return

    const devices = await deviceIds(overdue.flatMap(([volume]) => deviceOf(volume) || []))
    for (const pid of await listPids()) {
      if (!(await isKubeVirtQemu(pid))) continue
      if (!(await openDevices(pid)).some((device) => devices.includes(device))) continue

      process.kill(pid, 'SIGKILL')
      log.warn({ pid }, 'KubeVirt VM killed: this node has neither quorum nor a coordinator')
    }
  }
}

/** Whether the process is a QEMU that runs a KubeVirt VM in a pod. */
async function isKubeVirtQemu(pid: number): Promise<boolean> {
  // Check /proc/PID/status first: reading the command line of a process that hangs in I/O can
  // block.
  return (
    QEMU_IN_POD.test(await readProcessFile(pid, 'status')) &&
    KUBEVIRT_DOMAIN.test(await readProcessFile(pid, 'cmdline'))
  )
}

async function openDevices(pid: number): Promise<readonly string[]> {
  const descriptors = await listDescriptors(pid)
  return deviceIds(descriptors.map((fd) => `/proc/${pid}/fd/${fd}`))
}

/**
 * Returns an ID, made of the device type and number, for each path that is a device. Paths cannot
 * be compared directly, because a pod has its own device nodes.
 */
async function deviceIds(paths: readonly string[]): Promise<readonly string[]> {
  const files = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)))
  return files.flatMap((file) =>
    file?.rdev ? `${file.isBlockDevice() ? 'b' : 'c'}${file.rdev}` : [],
  )
}
