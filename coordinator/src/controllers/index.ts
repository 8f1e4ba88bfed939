/** Reconcile loops of the coordinator. */
export * from './controllers.ts'
export { stateFileRelay } from './state-relay.ts'
