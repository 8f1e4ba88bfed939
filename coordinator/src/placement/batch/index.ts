/** Batch placement: many identical or different VMs as one problem. */
export * from './batch.ts'
export * from './fill.ts'
export * from './pair-shape.ts'
export * from './prices.ts'
