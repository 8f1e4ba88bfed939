/** Components of the racks page: elevations, colouring and the selected node. */

export * from './colours.ts'
export * from './elevation.tsx'
export * from './node-panel.tsx'
