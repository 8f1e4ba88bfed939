/** Live migration: its planner, both ends, and the proxy between their libvirt daemons. */
export { type Arrivals, createArrivals, type Expected } from './incoming.ts'
export { createDepartures, type Departures } from './outgoing.ts'
export { planMove } from './plan.ts'
export { openTlsDirectory } from './tls-directory.ts'
