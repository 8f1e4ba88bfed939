/** What needs a person, in one list for everybody who shows it. */

export type { Surroundings } from './cluster.ts'
export * from './findings.ts'
