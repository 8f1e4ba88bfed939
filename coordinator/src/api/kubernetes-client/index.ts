/**
 * Forwards requests about managed apps and bundles, which are stored in Kubernetes, to the
 * keelson-kubernetes controller.
 */
export * from './connections.ts'
