/** The list of all resource kinds. Register a new kind here. */

import { backup } from './backups/backup/index.ts'
import { backupJob } from './backups/backup-job/index.ts'
import { backupTarget } from './backups/backup-target/index.ts'
import { schedule } from './backups/schedule/index.ts'
import { app } from './cluster/app/index.ts'
import { autoRebalance } from './cluster/auto-rebalance/index.ts'
import { cluster } from './cluster/cluster/index.ts'
import { fencing } from './cluster/fencing/index.ts'
import { history } from './cluster/history/index.ts'
import { node } from './cluster/node/index.ts'
import { notificationTarget } from './cluster/notification-target/index.ts'
import { oidc } from './cluster/oidc/index.ts'
import { operation } from './cluster/operation/index.ts'
import { policy } from './cluster/policy/index.ts'
import { profile } from './cluster/profile/index.ts'
import { rebalance } from './cluster/rebalance/index.ts'
import { setting } from './cluster/setting/index.ts'
import { shutdown } from './cluster/shutdown/index.ts'
import { tenant } from './cluster/tenant/index.ts'
import { registerOwnedKinds, tenantDeletion } from './cluster/tenant-deletion/index.ts'
import { bgp } from './networks/bgp/index.ts'
import { bridge } from './networks/bridge/index.ts'
import { floatingIp } from './networks/floating-ip/index.ts'
import { loadBalancer } from './networks/load-balancer/index.ts'
import { network } from './networks/network/index.ts'
import { revokedPeers } from './networks/revoked-peers/index.ts'
import { router } from './networks/router/index.ts'
import { securityGroup } from './networks/security-group/index.ts'
import { transitEncryption } from './networks/transit-encryption/index.ts'
import { storageClass } from './storage/class/index.ts'
import { disk } from './storage/disk/index.ts'
import { image } from './storage/image/index.ts'
import { volumeMigrationKind } from './storage/migration/index.ts'
import { pool } from './storage/pool/index.ts'
import { replica } from './storage/replica/index.ts'
import { replication } from './storage/replication/index.ts'
import { snapshot } from './storage/snapshot/index.ts'
import { volume } from './storage/volume/index.ts'
import { volumeExport } from './storage/volume-export/index.ts'
import { bootDisk } from './vms/boot-disk/index.ts'
import { sshKey } from './vms/ssh-key/index.ts'
import { virtualMachine } from './vms/vm/index.ts'
import { vmImport } from './vms/vm-import/index.ts'
import { vmRollbacks } from './vms/vm-rollback/index.ts'
import { vmSnapshot } from './vms/vm-snapshot/index.ts'

export const KINDS = [
  cluster,
  node,
  fencing,
  shutdown,
  profile,
  disk,
  pool,
  storageClass,
  volume,
  image,
  volumeExport,
  volumeMigrationKind,
  replica,
  replication,
  setting,
  snapshot,
  virtualMachine,
  vmSnapshot,
  vmRollbacks,
  vmImport,
  bootDisk,
  sshKey,
  backupTarget,
  backup,
  backupJob,
  schedule,
  policy,
  rebalance,
  autoRebalance,
  operation,
  bridge,
  network,
  router,
  floatingIp,
  loadBalancer,
  securityGroup,
  bgp,
  oidc,
  notificationTarget,
  transitEncryption,
  revokedPeers,
  tenant,
  tenantDeletion,
  app,
  history,
] as const

registerOwnedKinds(KINDS)
