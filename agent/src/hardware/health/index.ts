/**
 * Hardware health: polls diagnostic tools and error counters, and derives a verdict for each
 * component.
 */
export * from './edac.ts'
export * from './lldp.ts'
export * from './probes.ts'
export * from './verdicts.ts'
