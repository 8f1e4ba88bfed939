/** Assembles an agent, from injected dependencies or for a real node. */
export * from './create-agent.ts'
export * from './facts.ts'
export * from './host-agent.ts'
export * from './host-storage.ts'
export * from './inventory-source.ts'
