/**
 * Reconciles node items (the VMs, networks, images and other resources in a node's desired state):
 * the runner and its driver interface.
 */
export * from './driver.ts'
export * from './driver-module.ts'
export * from './failures.ts'
export * from './node-storage.ts'
export * from './preview.ts'
export * from './runner.ts'
export * from './volume-access.ts'
