/** The list and detail panel of networks. */

export * from './floating-ips.tsx'
export * from './networks.tsx'
export * from './reserved-ip-actions.ts'
export * from './reserved-ips.tsx'
export * from './state.ts'
