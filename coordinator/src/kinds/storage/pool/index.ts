/** Storage pools: creation, health and deletion. */
import type { StoragePoolSpec } from '@keelson/shared/model'
import type { CreateFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideJudgePools } from './disk-health.ts'
import { decideRevealPoolKey } from './encryption.ts'
import { decideForgetPool } from './lost.ts'
import { decideCreatePool, decideDeletePool } from './pool.ts'
import { pools } from './resource.ts'
import { decideRecordPoolWear, type PoolWear } from './wear.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreatePool: CreateFields<StoragePoolSpec> & { readonly allowUnencrypted?: boolean }
    readonly DeletePool: {
      readonly name: string
      readonly node: string
      /** It is gone for good, with what was in it. */
      readonly lost?: boolean
      readonly acceptDataLoss?: boolean
    }
    /** Goes on to forget what was in a lost pool; nothing if it is not lost. */
    readonly ForgetPool: { readonly pool: string }
    /** Stores the wear that nodes report with their metrics. */
    readonly RecordPoolWear: { readonly pools: readonly PoolWear[] }
    /** Uses up the one chance to see a pool's recovery key. */
    readonly RevealPoolKey: { readonly name: string; readonly node: string; readonly uid: string }
    /** Looks at the disks below pools, by their ids; at most 50. */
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
  },
})
