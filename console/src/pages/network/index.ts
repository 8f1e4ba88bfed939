/** Networks: what their list shows, and the chosen one. */

export * from './floating-ips.tsx'
export * from './networks.tsx'
export * from './state.ts'
