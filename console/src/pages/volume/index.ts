/** The list and detail panel of volumes. */
export * from './volumes.tsx'
