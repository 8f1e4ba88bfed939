/** Findings: the list of problems that need an administrator. */

export type { Surroundings } from './cluster.ts'
export * from './findings.ts'
