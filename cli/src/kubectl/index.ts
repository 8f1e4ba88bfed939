/** Access to Kubernetes through the administrator's kubectl and helm. */
export * from './discovery.ts'
export * from './kubectl.ts'
