/** Cloud-init data for a guest's first boot. */
export * from './admit.ts'
export * from './guest-agent.ts'
export * from './seed.ts'
export * from './size-limit.ts'
