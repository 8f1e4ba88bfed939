/** Storage pools: creation, health and deletion. */
import type { StoragePoolSpec } from '@keelson/shared/model'
import type { CreateFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideJudgePools } from './disk-health.ts'
import { decideRevealPoolKey } from './encryption.ts'
import { decideForgetPool } from './lost.ts'
import { decideSetPoolOvercommit } from './overcommit.ts'
import { decideCreatePool, decideDeletePool } from './pool.ts'
import { pools } from './resource.ts'
import { decideRecordPoolWear, type PoolWear } from './wear.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreatePool: CreateFields<StoragePoolSpec> & {
      readonly allowUnencrypted?: boolean
      /** The UID of the existing pool to take over. */
      readonly adoptUid?: string | undefined
      /** The request names no ratio, so it matches an existing pool with any. */
      readonly hasDefaultOvercommit?: boolean
    }
    readonly SetPoolOvercommit: {
      readonly name: string
      readonly node: string
      readonly overcommitPercent: number
    }
    readonly DeletePool: {
      readonly name: string
      readonly node: string
      /** The pool and its contents are permanently lost. */
      readonly lost?: boolean
      readonly acceptDataLoss?: boolean
    }
    /** Removes the next batch of a lost pool's replicas or snapshots. Ignored for other pools. */
    readonly ForgetPool: { readonly pool: string }
    /** Stores the wear that nodes report with their metrics. */
    readonly RecordPoolWear: { readonly pools: readonly PoolWear[] }
    /** Records that a pool's recovery key has been shown, which is allowed only once. */
    readonly RevealPoolKey: { readonly name: string; readonly node: string; readonly uid: string }
    /** Updates the disk health condition of up to 50 pools, given by ID. */
    readonly JudgePools: { readonly pools: readonly string[] }
  }
}

export const pool = defineKind({
  resource: pools,
  decisions: {
    CreatePool: decideCreatePool,
    DeletePool: decideDeletePool,
    ForgetPool: decideForgetPool,
    JudgePools: decideJudgePools,
    RecordPoolWear: decideRecordPoolWear,
    RevealPoolKey: decideRevealPoolKey,
    SetPoolOvercommit: decideSetPoolOvercommit,
  },
})
