/** Components of the racks page: elevations, colouring and the selected node. */
export * from './chosen.tsx'
export * from './colours.ts'
export * from './elevation.tsx'
