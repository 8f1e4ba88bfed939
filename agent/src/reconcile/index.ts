/** One runner for all node items, and the interface of the drivers that it calls. */
export * from './driver.ts'
export * from './driver-module.ts'
export * from './failures.ts'
export * from './node-storage.ts'
export * from './preview.ts'
export * from './runner.ts'
export * from './volume-access.ts'
