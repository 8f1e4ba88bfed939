/** Logs in to servers: addresses, keys and host keys. */

export * from './address.ts'
export * from './connect.ts'
export * from './known-hosts.ts'
