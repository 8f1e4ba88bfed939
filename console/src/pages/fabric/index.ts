/** The model and views of the cabling between nodes and switches. */
export * from './card.tsx'
export * from './fabric.ts'
export * from './wiring.tsx'
