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

/** Linux takes memory in blocks of this size, and leaves what is less. */
const BLOCK_BYTES = 2 ** 27

/**
 * The next step, if any. Only NICs are unplugged, because a guest need not release CPUs or memory.
 */
export function planHotplug(
  wanted: VmSpec,
  { cards, size }: ObservedDomain,
  layout: VmLayout,
  { kernelBridges }: DomainNodeSettings,
): HotplugStep | undefined {
  const { interfaces, memoryBytes, vcpus } = wanted
  if (vcpus > size.vcpus && vcpus <= size.mostVcpus) return { type: 'AddProcessors', vcpus }

  const moreBytes = memoryBytes - size.memoryBytes
  if (moreBytes > 0 && moreBytes % BLOCK_BYTES === 0 && memoryBytes <= size.mostMemoryBytes) {
    return { type: 'AddMemory', xml: renderMemory(moreBytes) }
  }

  const old = cards.find((card) => !interfaces.some((one) => isSame(one, card)))
  if (old) {
    const mac = `<mac address='${escapeXml(old.macAddress)}'/>`
    const source = old.type === 'bridge' ? "<source bridge='any'/>" : ''
    return {
      type: 'UnplugCard',
      card: old,
      xml: `<interface type='${old.type}'>${mac}${source}</interface>`,
    }
  }

  const card = interfaces.find((one) => !cards.some((observed) => isSame(one, observed)))
  return (
    card && { type: 'PlugCard', card, xml: renderInterface(card, wanted, layout, kernelBridges) }
  )
}

/** Whether a VM has its desired CPUs and memory. */
export function hasDesiredSize({ memoryBytes, vcpus }: VmSpec, { size }: ObservedDomain): boolean {
  return size.vcpus === vcpus && size.memoryBytes === memoryBytes
}

function isSame(wanted: InterfaceSpec, { alias, macAddress }: ObservedVmNic): boolean {
  return alias === ''
    ? macAddress === wanted.macAddress.toLowerCase()
    : alias === interfaceAlias(wanted)
}
