/** A diagram of a tenant's networks, with a packet trace drawn on it. */
export * from './page.tsx'
