/** Runs the drivers of node items: observe, plan, perform, report. */
export * from './failures.ts'
export * from './maker.ts'
export * from './making.ts'
export * from './preview.ts'
export * from './volume-access.ts'
