/** The model of long-running operations. Pure, and independent of the resource kinds. */
export * from './records.ts'
export * from './type.ts'
