/**
 * Self-fencing: kills the VMs that the cluster is about to restart elsewhere. The same watchdog
 * runs in the agent and in a systemd service of its own, so that either of them may fail.
 */
export { createFencingHost, type FencingHost, LEASE_FILE, readLeaseFile } from './host.ts'
export { createSystemdPing, isSystemdService, startWatchdogService } from './systemd.ts'
export { type Lease, type LeasedVm, startWatchdog, type Watchdog } from './watchdog.ts'
