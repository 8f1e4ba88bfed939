/** Defines, controls and inspects libvirt domains through virsh. */
export { queryCpuCapabilities, queryGuestFeatures } from './capabilities.ts'
export { type Libvirt, openLibvirt } from './client.ts'
export { renderMemory } from './compute-xml.ts'
export {
  type DomainPowerState,
  type ObservedDomain,
  type ObservedVmDisk,
  type ObservedVmNic,
  readStats,
  type ShutoffReason,
} from './domain-state.ts'
export {
  type DomainNodeSettings,
  interfaceAlias,
  renderDisk,
  renderDomain,
  renderInterface,
  tapDeviceName,
} from './domain-xml.ts'
export { assignLayout } from './layout.ts'
export { openVirsh, type Virsh } from './virsh.ts'
export { escapeXml } from './xml.ts'
