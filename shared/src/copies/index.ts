/** The rules by which clones, restores and imports take over the fields of a VM or volume. */
export * from './copy-fields.ts'
export * from './table.ts'
export * from './traffic.ts'
