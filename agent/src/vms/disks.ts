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
  /** What is waited for; "" for nothing. */
  readonly waitsFor: string
  /** A disk differs that can be changed at the next start only. */
  readonly isForStart: boolean
}

/** Plans the next step of the disks. `volumes` has the sizes of those that can be used. */
export function planDisks(
  wanted: readonly DiskSpec[],
  observed: readonly ObservedVmDisk[],
  volumes: ReadonlyMap<string, number>,
  layout: VmLayout,
  node: DomainNodeSettings,
): DiskPlan {
  const deviceOf = ({ volume }: DiskSpec) => join(node.deviceDirectory, volume)
  const plan = { waitsFor: '', isForStart: false }
  for (const disk of wanted) {
    const device = deviceOf(disk)
    const sizeBytes = volumes.get(disk.volume)
    const own = observed.find((one) => one.device === device)
    if (own) {
      const step = planAttached(disk, own, sizeBytes)
      if (step) return { ...plan, step }

      plan.isForStart ||= own.bus !== disk.bus.toLowerCase()
      plan.isForStart ||= own.sectorSizeBytes !== disk.sectorSizeBytes
    } else if (disk.bus === 'Sata') {
      plan.isForStart = true
    } else if (sizeBytes === undefined) {
      plan.waitsFor = `waits for volume ${disk.volume}`
    } else {
      const xml = renderDisk(disk, layout, node)
      return { ...plan, step: { type: 'Plug', device, xml } }
    }
  }

  // Without a device are CDs: a seed, and one that was taken out.
  const devices = new Set(['', ...wanted.map(deviceOf)])
  for (const { bus, device, target } of observed) {
    if (devices.has(device)) continue

    // A restored coordinator may not know that the missing volume was migrated to this one.
    if (plan.waitsFor !== '' && isStorageName(basename(device))) continue

    const place = `<source dev='${escapeXml(device)}'/><target dev='${target}' bus='${bus}'/>`
    const xml = `<disk type='block' device='disk'>${place}</disk>`
    if (bus !== 'sata') return { ...plan, step: { type: 'Unplug', device, xml } }

    plan.isForStart = true
  }

  return plan
}

function planAttached(
  { isReadOnly, limits }: DiskSpec,
  observed: ObservedVmDisk,
  sizeBytes = 0,
): DiskStep | undefined {
  const { target } = observed
  if (!isReadOnly && (observed.sizeBytes ?? Number.NaN) < sizeBytes) {
    return { type: 'Resize', target, sizeBytes }
  }

  return sameData(limits, observed.limits) ? undefined : { type: 'Throttle', target, limits }
}

/** What a VM that is paused by a disk write error waits for. */
export function describeDiskFault(
  { disks, faults }: ObservedDomain,
  wanted: readonly DiskSpec[],
  { deviceDirectory }: DomainNodeSettings,
): string {
  const words = disks.flatMap(({ device, target }) => {
    const fault = faults.get(target)
    const disk = wanted.find(({ volume }) => join(deviceDirectory, volume) === device)
    const isFull = fault === 'no space'
    return fault === undefined
      ? []
      : `disk ${disk?.name ?? target} ${isFull ? 'is full' : 'cannot be read or written'}`
  })

  return `${words.join(', ') || 'a disk cannot be written'}: paused until this is fixed`
}
