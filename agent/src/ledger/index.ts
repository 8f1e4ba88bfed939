/** The ledger: the agent's durable copy of its desired state, written before it is applied. */
export * from './encryption.ts'
export * from './file-ledger.ts'
export * from './ledger.ts'
export * from './peers.ts'
export * from './summary.ts'
