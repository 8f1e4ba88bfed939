/** Views of a placement report: which rule rejected each node, and why one was chosen. */
export * from './sieve.tsx'
export * from './verdict.tsx'
