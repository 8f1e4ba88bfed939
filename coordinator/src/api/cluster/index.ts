/** Cluster-wide services: status, tokens, sign-in, events and operations. */
export { type ClusterApiOptions, clusterHandlers } from './cluster.ts'
export { eventHandlers } from './events.ts'
export * from './notification-targets.ts'
export { oidcSettingsHandlers } from './oidc-settings.ts'
export { oidcSignInHandlers } from './oidc-sign-in.ts'
export { operationHandlers } from './operations.ts'
export { settingHandlers } from './settings.ts'
export { stateFileHandlers } from './state-files.ts'
