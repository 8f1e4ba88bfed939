/** Access to Kubernetes through the administrator's kubectl and helm. */
export * from './kubectl.ts'
