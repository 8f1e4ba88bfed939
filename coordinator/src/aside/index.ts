/** Runs slow placement queries on a worker thread. */
export { type RunPlacementQuery, runQueryInline } from './questions.ts'
export { createPlacementWorker, type PlacementWorker } from './thread.ts'
