/** The list of all resource kinds. Register a new kind here. */

import { app } from './app/index.ts'
import { backup } from './backup/index.ts'
import { backupJob } from './backup-job/index.ts'
import { backupTarget } from './backup-target/index.ts'
import { bridge } from './bridge/index.ts'
import { storageClass } from './class/index.ts'
import { cluster } from './cluster/index.ts'
import { disk } from './disk/index.ts'
import { fencing } from './fencing/index.ts'
import { image } from './image/index.ts'
import { loadBalancer } from './load-balancer/index.ts'
import { network } from './network/index.ts'
import { node } from './node/index.ts'
import { oidc } from './oidc/index.ts'
import { operation } from './operation/index.ts'
import { policy } from './policy/index.ts'
import { pool } from './pool/index.ts'
import { profile } from './profile/index.ts'
import { rebalance } from './rebalance/index.ts'
import { recovery, withRecovery } from './recovery/index.ts'
import { replica } from './replica/index.ts'
import { replication } from './replication/index.ts'
import { router } from './router/index.ts'
import { schedule } from './schedule/index.ts'
import { securityGroup } from './security-group/index.ts'
import { setting } from './setting/index.ts'
import { snapshot } from './snapshot/index.ts'
import { tenant } from './tenant/index.ts'
import { transitEncryption } from './transit-encryption/index.ts'
import { virtualMachine } from './vm/index.ts'
import { vmSnapshot } from './vm-snapshot/index.ts'
import { volume } from './volume/index.ts'
import { volumeExport } from './volume-export/index.ts'

/** All kinds. */
export const KINDS = [
  cluster,
  node,
  fencing,
  profile,
  disk,
  pool,
  storageClass,
  volume,
  image,
  volumeExport,
  replica,
  replication,
  setting,
  snapshot,
  withRecovery(virtualMachine),
  vmSnapshot,
  backupTarget,
  backup,
  backupJob,
  schedule,
  policy,
  rebalance,
  operation,
  bridge,
  network,
  router,
  loadBalancer,
  securityGroup,
  oidc,
  transitEncryption,
  tenant,
  app,
  recovery,
] as const
