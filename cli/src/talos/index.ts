/**
 * Talos support: an API client, hardware reports from its data, and the agent's configuration
 * patch.
 */
export * from './client.ts'
export * from './config.ts'
export * from './inventory.ts'
export * from './patch.ts'
