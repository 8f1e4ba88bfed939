/** The scheduler's numeric model of the cluster: nodes, pools, VMs and volumes as rows. */
export * from './failover-reserve.ts'
export * from './fleet.ts'
export * from './request.ts'
