/** Simulated DRBD, for tests and simulated nodes. */
export type { FakeReplicationCall, FakeReplicationOptions } from './driver.ts'
export * from './network.ts'
