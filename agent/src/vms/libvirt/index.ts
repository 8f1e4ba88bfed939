/** Defines, controls and inspects libvirt domains through virsh. */
export { queryCpuCapabilities, queryGuestFeatures } from './capabilities.ts'
export { type Libvirt, openLibvirt } from './client.ts'
export { renderMemory } from './compute-xml.ts'
export {
  type End,
  type Power,
  readStats,
  type SeenCard,
  type SeenDisk,
  type SeenMachine,
} from './domain-state.ts'
export {
  aliasOf,
  type DomainHost,
  linkOf,
  renderDisk,
  renderDomain,
  renderInterface,
} from './domain-xml.ts'
export { assignLayout } from './layout.ts'
export { openVirsh } from './virsh.ts'
export { escapeXml } from './xml.ts'
