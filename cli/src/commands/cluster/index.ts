/** `keelson cluster`: health, verification, backups, cluster settings and access control. */

import { defineGroup, type VerbGroup } from '../../verb/index.ts'
import { init, reset } from '../setup/index.ts'
import { adopt } from './adopt/index.ts'
import { archive, archiveKey } from './archive.ts'
import { backup } from './backup.ts'
import { ca } from './ca/index.ts'
import { coordinator } from './coordinator.ts'
import { differences } from './differences.ts'
import { joinToken } from './join-token/index.ts'
import { recover, restore, rotateEtcdCa, shutdown, start, upgrade } from './lifecycle/index.ts'
import { oidc } from './oidc.ts'
import { settings } from './settings.ts'
import { status } from './status.ts'
import { token } from './token/index.ts'
import { transitEncryption } from './transit-encryption.ts'
import { verify } from './verify.ts'
import { vmDefaults } from './vm-defaults.ts'
import { vmEngine } from './vm-engine.ts'

export const cluster: VerbGroup = {
  name: 'cluster',
  summary: 'manage cluster health, backups, tokens and settings',
  verbs: [
    init,
    status,
    verify,
    coordinator,
    upgrade,
    shutdown,
    start,
    recover,
    defineGroup('backup', 'back up the cluster state', [backup]),
    archive,
    archiveKey,
    restore,
    differences,
    settings,
    transitEncryption,
    vmEngine,
    vmDefaults,
    token,
    joinToken,
    oidc,
    ca,
    defineGroup('etcd-ca', "rotate etcd's CA", [rotateEtcdCa]),
    adopt,
    reset,
  ],
}
