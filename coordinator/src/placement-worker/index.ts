/** Runs slow placement queries on a worker thread. */

export { createPlacementWorker, type PlacementWorker } from './client.ts'
export { type RunPlacementQuery, runQueryInline } from './queries.ts'
