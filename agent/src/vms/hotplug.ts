/** Plans CPU, memory and NIC hotplug for a running VM. Pure. */

import type { InterfaceSpec, VmLayout } from '@keelson/shared/node-items'
import {
  type DomainNodeSettings,
  escapeXml,
  interfaceAlias,
  type ObservedDomain,
  type ObservedVmNic,
  renderInterface,
  renderMemory,
} from './libvirt/index.ts'
import type { VmSpec } from './spec.ts'

/** One change to a running VM's hardware. */
export type HotplugStep =
  | { readonly type: 'AddProcessors'; readonly vcpus: number }
  | { readonly type: 'AddMemory'; readonly xml: string }
  | { readonly type: 'PlugCard'; readonly card: InterfaceSpec; readonly xml: string }
  | { readonly type: 'UnplugCard'; readonly card: ObservedVmNic; readonly xml: string }

/** Linux brings hotplugged memory online in blocks of this size, and ignores any remainder. */
const MEMORY_BLOCK_BYTES = 2 ** 27

/**
 * Plans the next hotplug step that brings a running VM's vCPUs, memory or NICs closer to its spec;
 * undefined if there is none. vCPUs and memory are only added, because a guest may refuse to
 * release them.
 */
export function planHotplug(
  wanted: VmSpec,
  { nics, size: current }: ObservedDomain,
  layout: VmLayout,
  { kernelBridges }: DomainNodeSettings,
): HotplugStep | undefined {
  const { interfaces, memoryBytes, vcpus } = wanted
  if (vcpus > current.vcpus && vcpus <= current.maxVcpus) return { type: 'AddProcessors', vcpus }

  const extraBytes = memoryBytes - current.memoryBytes
  const growsByWholeBlocks = extraBytes > 0 && extraBytes % MEMORY_BLOCK_BYTES === 0
  if (growsByWholeBlocks && memoryBytes <= current.maxMemoryBytes) {
    return { type: 'AddMemory', xml: renderMemory(extraBytes) }
  }

  const removedNic = nics.find((nic) => !interfaces.some((spec) => isSameNic(spec, nic)))
  if (removedNic) {
    const mac = `<mac address='${escapeXml(removedNic.macAddress)}'/>`

    // The MAC address identifies the NIC to detach, so the bridge name is only a placeholder.
    const source = removedNic.type === 'bridge' ? "<source bridge='any'/>" : ''
    return {
      type: 'UnplugCard',
      card: removedNic,
      xml: `<interface type='${removedNic.type}'>${mac}${source}</interface>`,
    }
  }

  const newNic = interfaces.find((spec) => !nics.some((nic) => isSameNic(spec, nic)))
  return (
    newNic && {
      type: 'PlugCard',
      card: newNic,
      xml: renderInterface(newNic, wanted, layout, kernelBridges),
    }
  )
}

/** Whether a VM has its desired CPUs and memory. */
export function hasDesiredSize({ memoryBytes, vcpus }: VmSpec, { size }: ObservedDomain): boolean {
  return size.vcpus === vcpus && size.memoryBytes === memoryBytes
}

/**
 * Whether an attached NIC matches a desired one. Its libvirt alias is a hash of its settings; a NIC
 * that was defined without an alias is matched by its MAC address.
 */
function isSameNic(wanted: InterfaceSpec, { alias, macAddress }: ObservedVmNic): boolean {
  return alias === ''
    ? macAddress === wanted.macAddress.toLowerCase()
    : alias === interfaceAlias(wanted)
}
