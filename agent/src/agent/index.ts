/** Assembles an agent, from injected dependencies or for a real node. */
export * from './create-agent.ts'
export * from './node-agent.ts'
export * from './node-facts.ts'
export * from './node-storage.ts'
