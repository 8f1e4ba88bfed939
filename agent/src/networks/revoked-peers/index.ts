/**
 * Drops the traffic that a revoked node needs to take part in the cluster: DRBD, overlays, live
 * migration and transfers. SSH, the coordinator and etcd stay open, so that it can be readmitted.
 */
export { openRevokedPeers } from './driver.ts'
