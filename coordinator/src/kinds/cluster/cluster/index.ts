/** Cluster-wide records: the CA, tokens, schema versions and history pruning. */
import type { CaPendingClient, NodeTrust, Role } from '@keelson/shared/model'
import type { CaRecord, NextCa, RecordKind, StoredSchemaVersions } from '../../../state/index.ts'
import { defineKind } from '../../kind.ts'
import { decideRecordBackup } from './backup.ts'
import {
  decideRecordNodeTrust,
  decideReissueCertificates,
  decideRetireCa,
  decideRotateCa,
} from './ca-rotation.ts'
import { decidePruneHistory } from './history.ts'
import { decideRewriteRecords, decideSetRecordForms } from './schema-versions.ts'
import {
  decideCreateJoinToken,
  decideCreateUserToken,
  decideDeleteJoinToken,
  decideDeleteUserToken,
  decideInitializeCluster,
} from './tokens.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly InitializeCluster: {
      readonly clusterId: string
      readonly authority: CaRecord
    }
    readonly RotateCa: {
      readonly next: Pick<NextCa, 'certificatePem' | 'fingerprint' | 'privateKeyPem'>
      readonly archiveSecret?: string | undefined
    }
    readonly RecordNodeTrust: { readonly node: string; readonly trust: NodeTrust }
    readonly ReissueCertificates: Record<never, never>
    readonly RetireCa: {
      readonly ignoreNodes: boolean
      /** Clients that prevent the retirement. */
      readonly pendingClients: readonly CaPendingClient[]
      readonly replicationKey: string
      /** The token for coordinators' CLI contexts, derived from the new key. */
      readonly adminToken: { readonly id: string; readonly secretSha256: string } | undefined
    }
    /** Records that a complete cluster backup was delivered. */
    readonly RecordBackup: { readonly revision: number }
    /** Sets the schema versions in which records are stored from now on. */
    readonly SetRecordForms: {
      readonly forms: StoredSchemaVersions
      /** For a CA rotation that began before rotations replaced the archive's key. */
      readonly archiveSecret?: string | undefined
    }
    /** Rewrites records unchanged, in the current schema version. */
    readonly RewriteRecords: { readonly kind: RecordKind; readonly ids: readonly string[] }
    readonly PruneHistory: { readonly keepEvents: number; readonly keepOperations: number }
    readonly CreateJoinToken: {
      readonly id: string
      readonly secretSha256: string
      readonly expiresAt: number
      readonly uses?: number
      readonly node: string
    }
    readonly DeleteJoinToken: { readonly id: string; readonly dryRun?: boolean }
    readonly CreateUserToken: {
      readonly id: string
      readonly secretSha256: string
      readonly user: string
      readonly role: Role
      readonly expiresAt?: number
      /** Absent for the whole cluster. */
      readonly tenant?: string
      /** For a browser session, the token that signed in. */
      readonly parentId?: string
    }
    readonly DeleteUserToken: { readonly id: string; readonly dryRun?: boolean }
  }
}

export const cluster = defineKind({
  decisions: {
    InitializeCluster: decideInitializeCluster,
    RotateCa: decideRotateCa,
    RecordNodeTrust: decideRecordNodeTrust,
    ReissueCertificates: decideReissueCertificates,
    RetireCa: decideRetireCa,
    RecordBackup: decideRecordBackup,
    SetRecordForms: decideSetRecordForms,
    RewriteRecords: decideRewriteRecords,
    PruneHistory: decidePruneHistory,
    CreateJoinToken: decideCreateJoinToken,
    DeleteJoinToken: decideDeleteJoinToken,
    CreateUserToken: decideCreateUserToken,
    DeleteUserToken: decideDeleteUserToken,
  },
})
