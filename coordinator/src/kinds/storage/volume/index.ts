/** Volumes: create, resize, attach, clone, heal and delete. */
import type { VolumeSpec } from '@keelson/shared/model'
import type { Labels } from '../../common/command.ts'
import type { ResourceOrigin } from '../../common/lookup.ts'
import { defineKind } from '../../kind.ts'
import { type AdoptedCopy, decideAdoptVolume, decideDeleteForeignVolume } from './adopt.ts'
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
      /** Gets one of the replicas if it can. */
      readonly preferredNode?: string
    } & ResourceOrigin
    readonly ResizeVolume: { readonly name: string; readonly sizeBytes: number }
    readonly AttachVolume: {
      readonly volume: string
      readonly node: string
      /** The time limit for dual-primary mode; 0 for an exclusive attachment. */
      readonly sharedMs: number
      /** Treats an unreachable node as powered off, and discards newer data elsewhere. */
      readonly force: boolean
    }
    /** An empty `node` detaches the volume from all nodes. */
    readonly DetachVolume: { readonly volume: string; readonly node: string }
    readonly ExpireAttachments: { readonly volumes: readonly string[] }
    readonly FinishDetaches: { readonly volumes: readonly string[] }
    readonly DeleteVolume: { readonly name: string }
    readonly CloneVolume: {
      readonly volume: string
      /** The name of the new volume. */
      readonly name: string
      /** If absent or empty, the source volume's class. */
      readonly storageClass?: string
      /** If absent or 0, the count of the requested class, or else of the source volume. */
      readonly replicas?: number
      /** If 0, the source volume's size. */
      readonly sizeBytes: number
      readonly labels: Labels
      /** A fresh UUID for the snapshot that is copied. */
      readonly snapshotUid: string
    } & CopyOrigin
    readonly AdoptVolume: {
      /** The name of the new volume. */
      readonly name: string
      readonly copy: AdoptedCopy
      /** If empty and 0, the defaults of a new volume. */
      readonly storageClass: string
      readonly replicas: number
      /** A fresh UUID for the snapshot that is copied. */
      readonly snapshotUid: string
    } & ResourceOrigin
    /** Permits and records a deletion, which the API then asks of the nodes. */
    readonly DeleteForeignVolume: {
      readonly uid: string
      readonly name: string
      readonly nodes: readonly string[]
    }
    readonly RestoreSnapshot: {
      readonly deletionProtection?: boolean | undefined
      readonly snapshot: string
      readonly volume: string
      /** If absent or empty, the source volume's class. */
      readonly storageClass?: string
      /** If absent or 0, the count of the requested class, or else of the source volume. */
      readonly replicas?: number
      readonly sizeBytes: number
      readonly labels: Labels
    } & CopyOrigin
  }
}

/** The owner of a copy. Without a tenant, the copy belongs to the tenant of its source. */
type CopyOrigin = { readonly [K in keyof ResourceOrigin]: ResourceOrigin[K] | undefined }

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
    AdoptVolume: decideAdoptVolume,
    DeleteForeignVolume: decideDeleteForeignVolume,
    RestoreSnapshot: decideRestoreSnapshot,
  },
})
