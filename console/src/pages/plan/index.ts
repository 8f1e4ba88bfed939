/** Views of drain and rebalance plans, with their cost and approval button. */
export * from './drain.tsx'
export * from './rebalance.tsx'
