/** Simulated DRBD, for tests, simulations and simulated hosts. */
export type { FakeReplicationCall, FakeReplicationOptions } from './driver.ts'
export * from './network.ts'
