/** Views of a placement report: which rule rejected each node, and why one was chosen. */
export * from './filter-matrix.tsx'
export * from './verdict.tsx'
