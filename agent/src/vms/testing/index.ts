/** Test nodes with a private libvirt and real guests, which are emulated if KVM is unavailable. */
export { openTlsDirectory } from '../migration/index.ts'
export * from './guest-image.ts'
export * from './libvirt-node.ts'
export * from './two-nodes.ts'
export * from './vm-node.ts'
