/**
 * Manages Debian servers over SSH. `ssh`, `host` and `survey` are the mechanisms. `agent` and
 * `control-plane` use them for Keelson's services, and `setup` plans whole nodes and clusters.
 * `platform` adds Kubernetes.
 */
export * from './agent/index.ts'
export * from './control-plane/index.ts'
export * from './host/index.ts'
export * from './platform/index.ts'
export * from './setup/index.ts'
export * from './ssh/index.ts'
export * from './survey/index.ts'
