/** Serves the app and bundle requests that the coordinator forwards. */

export { createAppRequestHandlers } from './handlers.ts'
export * from './stream.ts'
