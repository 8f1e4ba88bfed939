/** The sections of the overview page. */
export * from './capacity.tsx'
export * from './findings.tsx'
export * from './rack-map.tsx'
export * from './replication.tsx'
export * from './tolerance.tsx'
