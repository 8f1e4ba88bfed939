/**
 * Serves the API requests about managed apps and platform bundles that the coordinator forwards,
 * because both are stored in Kubernetes.
 */

export { createAppRequestHandlers } from './handlers.ts'
export * from './stream.ts'
