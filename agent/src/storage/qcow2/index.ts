/** Writes and reads qcow2 version 3 as a stream, with all metadata before the data. */
export * from './bitmap.ts'
export * from './cluster-map.ts'
export * from './reader.ts'
export * from './writer.ts'
