/** Plans hotplug, resizing and throttling for the disks of a running VM. Pure. */

import { basename, join } from 'node:path'
import { isStorageName, sameData } from '@keelson/shared/model'
import type { VmLayout } from '@keelson/shared/node-items'
import {
  type DomainNodeSettings,
  escapeXml,
  type ObservedDomain,
  type ObservedVmDisk,
  renderDisk,
} from './libvirt/index.ts'
import type { DiskSpec } from './spec.ts'

/** An operation on a disk of a running VM. */
export type DiskStep =
  | { readonly type: 'Plug' | 'Unplug'; readonly device: string; readonly xml: string }
  | { readonly type: 'Resize'; readonly target: string; readonly sizeBytes: number }
  | { readonly type: 'Throttle'; readonly target: string; readonly limits: DiskSpec['limits'] }

export interface DiskPlan {
  readonly step?: DiskStep
  /** A status message that names an unavailable volume; empty if there is none. */
  readonly waitsFor: string
  /** A disk has a pending change that takes effect only at the VM's next start. */
  readonly needsRestart: boolean
}

/**
 * Compares a running VM's desired and attached disks, and plans the next hotplug, unplug, resize or
 * I/O limit change. The plan also notes a missing volume, and changes that need a VM restart.
 * `volumes` has the sizes of the available volumes, by name.
 */
export function planDisks(
  wanted: readonly DiskSpec[],
  observed: readonly ObservedVmDisk[],
  volumes: ReadonlyMap<string, number>,
  layout: VmLayout,
  node: DomainNodeSettings,
): DiskPlan {
  const deviceOf = ({ volume }: DiskSpec) => join(node.deviceDirectory, volume)
  const plan = { waitsFor: '', needsRestart: false }

  for (const disk of wanted) {
    const device = deviceOf(disk)
    const sizeBytes = volumes.get(disk.volume)
    const attached = observed.find((candidate) => candidate.device === device)
    if (attached) {
      const step = planAttached(disk, attached, sizeBytes)
      if (step) return { ...plan, step }

      plan.needsRestart ||= attached.bus !== disk.bus.toLowerCase()
      plan.needsRestart ||= attached.sectorSizeBytes !== disk.sectorSizeBytes
    } else if (disk.bus === 'Sata') {
      // SATA disks cannot be hotplugged.
      plan.needsRestart = true
    } else if (sizeBytes === undefined) {
      plan.waitsFor = `waits for volume ${disk.volume}`
    } else {
      const xml = renderDisk(disk, layout, node)
      return { ...plan, step: { type: 'Plug', device, xml } }
    }
  }

  // Disks without a device path stay: they are the cloud-init seed or an ejected CD-ROM.
  const wantedDevices = new Set(wanted.map(deviceOf))
  const unwantedDisks = observed.filter(({ device }) => device !== '' && !wantedDevices.has(device))
  return withUnplugStep(plan, unwantedDisks)
}

/**
 * Adds a step to `plan` that unplugs the first of the unwanted disks that can be unplugged. A SATA
 * disk cannot, so it marks the plan as needing a VM restart instead.
 */
function withUnplugStep(plan: DiskPlan, unwantedDisks: readonly ObservedVmDisk[]): DiskPlan {
  // `waitsFor` holds a status message if the device of a desired volume is not available.
  const isVolumeMissing = plan.waitsFor !== ''
  let { needsRestart } = plan

  for (const { bus, device, target } of unwantedDisks) {
    // A storage migration renames a volume's device, and a coordinator restored from a backup knows
    // only the old name. A renamed disk may therefore be the missing volume, and must stay.
    const mayBeMissingVolume = isVolumeMissing && isStorageName(basename(device))
    if (mayBeMissingVolume) continue

    if (bus === 'sata') {
      needsRestart = true
      continue
    }

    const sourceAndTarget = `<source dev='${escapeXml(device)}'/><target dev='${target}' bus='${bus}'/>`
    const xml = `<disk type='block' device='disk'>${sourceAndTarget}</disk>`
    return { ...plan, needsRestart, step: { type: 'Unplug', device, xml } }
  }

  return { ...plan, needsRestart }
}

/**
 * Plans a change to an attached disk: a resize if its volume is larger than the guest sees it, or
 * else an update of its I/O limits. Returns undefined if neither is due. `volumeBytes` is 0 while
 * the volume is unavailable.
 */
function planAttached(
  { isReadOnly, limits }: DiskSpec,
  observed: ObservedVmDisk,
  volumeBytes = 0,
): DiskStep | undefined {
  const { target } = observed
  const hasVolumeGrown = observed.sizeBytes !== undefined && observed.sizeBytes < volumeBytes

  // QEMU cannot resize a read-only disk.
  if (!isReadOnly && hasVolumeGrown) {
    return { type: 'Resize', target, sizeBytes: volumeBytes }
  }

  return sameData(limits, observed.limits) ? undefined : { type: 'Throttle', target, limits }
}

/** The I/O errors that have paused a VM. */
export interface DiskFault {
  /** Such as "disk root is full". */
  readonly problem: string
  readonly lacksSpace: boolean
}

/** Reads a paused VM's disk errors. `faults` has libvirt's text by disk target, such as "vda". */
export function diskFaultOf(
  { disks, faults }: ObservedDomain,
  wanted: readonly DiskSpec[],
  { deviceDirectory }: DomainNodeSettings,
): DiskFault {
  const problems = disks.flatMap(({ device, target }) => {
    const fault = faults.get(target)
    if (fault === undefined) return []

    const disk = wanted.find(({ volume }) => join(deviceDirectory, volume) === device)
    const problem = fault === NO_SPACE ? 'is full' : 'cannot be read or written'
    return `disk ${disk?.name ?? target} ${problem}`
  })

  return {
    problem: problems.join(', ') || 'a disk cannot be written',
    lacksSpace: [...faults.values()].includes(NO_SPACE),
  }
}

const NO_SPACE = 'no space'

/** The status message of a VM that the fault has paused, and that may have been resumed since. */
export function describeDiskFault({ lacksSpace, problem }: DiskFault, isResumed: boolean): string {
  const when = isResumed ? 'moments ago, and resumed' : 'until this is fixed'
  const remedy = lacksSpace ? '; free space on its node: keelson pool list' : ''
  return `${problem}: paused ${when}${remedy}`
}
