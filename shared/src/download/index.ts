/** Downloads over HTTP, through the host's proxy. */
export * from './http.ts'
