/** The check of every resource in the API. A new resource does not compile without its row. */
import type { ResourceName } from '@keelson/shared/contract'
import { backupCheck, backupTargetCheck, scheduleCheck } from './backups.ts'
import { nodeCheck, notificationTargetCheck } from './cluster.ts'
import type { ConvergenceCheck, Unchecked } from './divergence.ts'
import {
  bridgeCheck,
  floatingIpCheck,
  loadBalancerCheck,
  networkCheck,
  routerCheck,
} from './networks.ts'
import { imageCheck, poolCheck, snapshotCheck, vmSnapshotCheck } from './storage.ts'
import { vmCheck } from './vms.ts'
import { volumeCheck } from './volumes.ts'

const CONFIGURATION: Unchecked = { unchecked: 'it takes effect when it is stored' }

/** In the order of their findings. */
export const CHECKS: Readonly<Record<ResourceName, ConvergenceCheck<never> | Unchecked>> = {
  Node: nodeCheck,
  StoragePool: poolCheck,
  Volume: volumeCheck,
  VirtualMachine: vmCheck,
  Network: networkCheck,
  Router: routerCheck,
  Bridge: bridgeCheck,
  FloatingIp: floatingIpCheck,
  LoadBalancer: loadBalancerCheck,
  Image: imageCheck,
  Snapshot: snapshotCheck,
  VmSnapshot: vmSnapshotCheck,
  Backup: backupCheck,
  BackupTarget: backupTargetCheck,
  Schedule: scheduleCheck,
  NotificationTarget: notificationTargetCheck,

  HardwareProfile: CONFIGURATION,
  Setting: CONFIGURATION,
  SshKey: CONFIGURATION,
  StorageClass: CONFIGURATION,
  SecurityGroup: { unchecked: 'nodes apply it as a part of its networks' },
  Operation: { unchecked: 'the operation runner times each wait, and marks it as stalled' },
  Tenant: { unchecked: 'only its deletion takes time, and that is an operation' },
  App: { unchecked: 'it is stored in Kubernetes' },
  Disk: { unchecked: 'it is discovered, not requested' },
  Event: { unchecked: 'it is history' },
}
