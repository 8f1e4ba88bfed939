/**
 * A host for tests of machines, with a libvirt of its own and real guests, which are emulated where
 * there is no KVM.
 */
export { openTlsDirectory } from '../migration/index.ts'
export * from './guest-image.ts'
export * from './libvirt-host.ts'
export * from './two-hosts.ts'
export * from './vm-host.ts'
