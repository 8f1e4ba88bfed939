/** Tenant-scoped names: resolves names in requests to IDs, and shortens IDs in responses. */
export { resolveCaller, withScopedNames } from './handlers.ts'
export { resolveRequest, resolveSpec } from './requests.ts'
export { presentMessage } from './responses.ts'
