/** Defines, controls and inspects libvirt domains through virsh. */
export { type Libvirt, openLibvirt } from './client.ts'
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
  escapeXml,
  linkOf,
  renderDisk,
  renderDomain,
  renderInterface,
  renderMemory,
  targetsOf,
} from './domain-xml.ts'
export { openVirsh } from './virsh.ts'
