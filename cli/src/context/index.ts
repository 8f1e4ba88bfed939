/** CLI contexts: the cluster to connect to, and the credentials for it. */
export * from './context-file.ts'
export * from './resolve.ts'
export * from './sessions.ts'
