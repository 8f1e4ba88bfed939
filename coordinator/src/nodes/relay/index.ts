/** Requests to nodes that are too large or too short-lived for their desired state. */
export * from './poll-relay.ts'
