/** What tools and counters tell of the host's parts, and the verdicts that follow from it. */
export * from './edac.ts'
export * from './lldp.ts'
export * from './probes.ts'
export * from './verdicts.ts'
