/** The Kubernetes API client: reads, writes and watches that reconnect. */
export * from './api-server.ts'
export * from './connection.ts'
export * from './endpoints.ts'
export * from './events.ts'
export * from './finalizer.ts'
export * from './objects.ts'
export * from './quantity.ts'
