/** Volumes: create, resize, attach, clone, heal and delete. */
import type { VolumeSpec } from '@keelson/shared/model'
import type { Labels } from '../../common/command.ts'
import type { ResourceOrigin } from '../../common/lookup.ts'
import { defineKind } from '../../kind.ts'
import { decideAttachVolume, decideDetachVolume, decideExpireAttachments } from './attach.ts'
import { decideCloneVolume, decideRestoreSnapshot } from './clone.ts'
import { decideFinishDetaches } from './deferred-detach.ts'
import { decideHealVolume, decideJudgeLostNode } from './heal.ts'
import { decideRefreshVolumes } from './refresh-status.ts'
import { decideResizeVolume } from './resize.ts'
import { volumes } from './resource.ts'
import { tenancy } from './tenancy.ts'
import { decideCreateVolume, decideDeleteVolume } from './volume.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly RefreshVolumes: { readonly volumes: readonly string[] }
    /** Reports whether an unreachable node's replicas are being replaced, or why not. */
    readonly JudgeLostNode: { readonly node: string }
    /** Replaces the replica on an unreachable node or, without a node, a missing replica. */
    readonly HealVolume: { readonly volume: string; readonly node: string }
    readonly CreateVolume: {
      readonly name: string
      readonly labels: Labels
      readonly spec: VolumeSpec
      /** The caller does not need a placement report. */
      readonly isUnreported?: true
    } & ResourceOrigin
    readonly ResizeVolume: { readonly name: string; readonly sizeBytes: number }
    readonly AttachVolume: {
      readonly volume: string
      readonly node: string
      /** How long a second node may also use it; 0 for one node only. */
      readonly sharedMs: number
      /** Treats an unreachable node as powered off, and discards newer data elsewhere. */
      readonly force: boolean
    }
    /** Without a node from all. */
    readonly DetachVolume: { readonly volume: string; readonly node: string }
    readonly ExpireAttachments: { readonly volumes: readonly string[] }
    readonly FinishDetaches: { readonly volumes: readonly string[] }
    readonly DeleteVolume: { readonly name: string }
    readonly CloneVolume: {
      readonly volume: string
      /** The new one. */
      readonly name: string
      /** Absent or empty takes that of the volume. */
      readonly storageClass?: string
      /** Absent or 0 takes what the class given says, without one as many as there are. */
      readonly replicas?: number
      /** 0 takes the volume's. */
      readonly sizeBytes: number
      readonly labels: Labels
      /** A fresh UUID for the snapshot that is copied. */
      readonly snapshotUid: string
    } & Copied
    readonly RestoreSnapshot: {
      readonly deletionProtection?: boolean | undefined
      readonly snapshot: string
      readonly volume: string
      /** Absent or empty takes that of the volume. */
      readonly storageClass?: string
      /** Absent or 0 takes what the class given says, without one as many as there are. */
      readonly replicas?: number
      readonly sizeBytes: number
      readonly labels: Labels
    } & Copied
  }
}

/** Whose a copy is: without a tenant that of what it is made of. */
type Copied = { readonly [K in keyof ResourceOrigin]: ResourceOrigin[K] | undefined }

export const volume = defineKind({
  resource: volumes,
  tenancy,
  decisions: {
    RefreshVolumes: decideRefreshVolumes,
    JudgeLostNode: decideJudgeLostNode,
    HealVolume: decideHealVolume,
    CreateVolume: decideCreateVolume,
    ResizeVolume: decideResizeVolume,
    AttachVolume: decideAttachVolume,
    FinishDetaches: decideFinishDetaches,
    DetachVolume: decideDetachVolume,
    ExpireAttachments: decideExpireAttachments,
    DeleteVolume: decideDeleteVolume,
    CloneVolume: decideCloneVolume,
    RestoreSnapshot: decideRestoreSnapshot,
  },
})
