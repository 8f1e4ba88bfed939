/**
 * Keeps a KubeVirt guest the only writer of its disk on this node. Kubernetes publishes a volume to
 * any number of pods on a node, and QEMU's locks do not reach from one pod to another.
 */
import { hash } from 'node:crypto'
import { mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { findExclusiveWriter, ifExists, readOwnMounts } from '../pools/index.ts'

/** Recorded instead of the pod name for a read-only publication. No pod can have this name. */
const READER = '(read-only)'
/** Stands for a pod that got the device from an agent that kept no records. */
const UNKNOWN_POD = ''

/** Tracks the pods to which each block volume is published. */
export interface BlockWriters {
  /** Records a publication at `target`. FAILED_PRECONDITION if the pod would be a second writer. */
  admit(device: string, target: string, pod: string, isReadOnly: boolean): Promise<void>
  forget(target: string): Promise<void>
}

/**
 * Tracks the pods to which block volumes are published, so that a VM's disk gets no second writer.
 * `directory` has one file per target path, with the pod's name or `READER`. The files survive an
 * agent restart, and count only while their target is mounted.
 */
export function createBlockWriters(directory: string): BlockWriters {
  const recordPathOf = (target: string): string => join(directory, hash('sha256', target))

  /**
   * The names of the pods that already have write access to `device`. The kubelet keeps all target
   * paths of a volume in one directory, so these are the device's mounts next to `target`.
   */
  async function otherWriters(device: string, target: string): Promise<readonly string[]> {
    const { rdev } = await stat(device)
    const pods: string[] = []

    for (const { mountPoint } of await readOwnMounts()) {
      if (dirname(mountPoint) !== dirname(target)) continue
      if ((await ifExists(stat(mountPoint)))?.rdev !== rdev) continue

      pods.push((await ifExists(readFile(recordPathOf(mountPoint), 'utf8'))) ?? UNKNOWN_POD)
    }

    return pods.filter((pod) => pod !== READER)
  }

  return {
    async admit(device, target, pod, isReadOnly) {
      if (!isReadOnly) await requireSoleWriter(device, pod, await otherWriters(device, target))

      await mkdir(directory, { recursive: true })
      await writeFile(recordPathOf(target), isReadOnly ? READER : pod)
    },
    forget: (target) => rm(recordPathOf(target), { force: true }),
  }
}

/** Throws FAILED_PRECONDITION while a VM has the device open as its exclusive writer. */
export async function requireNoGuest(device: string): Promise<void> {
  const pid = await findExclusiveWriter(device)
  if (pid === undefined) return

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `a VM on this node still writes to the volume (QEMU process ${pid})`,
  )
}

/**
 * Throws FAILED_PRECONDITION if giving `pod` write access would add a second writer to a VM's disk.
 * `otherPods` are the pods that already have write access to the device.
 */
async function requireSoleWriter(
  device: string,
  pod: string,
  otherPods: readonly string[],
): Promise<void> {
  // Refuse if a running VM has the device open, except during a handover between helper pods.
  // KubeVirt attaches hotplugged disks through a helper pod, and starts a new helper while the old
  // helper still exists and the VM keeps running. If there is no old helper, this is no handover:
  // the disk is held by another VM, whose pod was force-deleted.
  const mayHaveOldHelper = otherPods.some((other) => other === UNKNOWN_POD || isHotplugPod(other))
  const isHandover = isHotplugPod(pod) && mayHaveOldHelper
  if (!isHandover) await requireNoGuest(device)

  // Refuse only a mix of VM pods and ordinary pods. VMs can share a CD-ROM or a shareable disk with
  // each other, and ordinary pods can share any volume.
  const isVmPod = isGuestPod(pod)
  const knownPods = otherPods.filter((other) => other !== UNKNOWN_POD)
  const conflictingPod = knownPods.find((other) => isGuestPod(other) !== isVmPod)
  if (conflictingPod) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `pod ${conflictingPod} can still write to the volume, and a VM does not share its disk with a pod`,
    )
  }
}

function isHotplugPod(name: string): boolean {
  return name.startsWith('hp-volume-')
}

function isGuestPod(name: string): boolean {
  return name.startsWith('virt-launcher-') || isHotplugPod(name)
}
