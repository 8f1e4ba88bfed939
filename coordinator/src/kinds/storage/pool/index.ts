/** Storage pools: creation, health and deletion. */
import type { StoragePoolSpec } from '@keelson/shared/model'
import type { CreateFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideJudgePools } from './disk-health.ts'
import { decideRevealPoolKey } from './encryption.ts'
import { decideForgetPool } from './lost.ts'
import { decideCreatePool, decideDeletePool } from './pool.ts'
import { pools } from './resource.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreatePool: CreateFields<StoragePoolSpec>
    readonly DeletePool: {
      readonly name: string
      readonly node: string
      /** It is gone for good, with what was in it. */
      readonly lost?: boolean
      readonly acceptDataLoss?: boolean
    }
    /** Goes on to forget what was in a lost pool; nothing if it is not lost. */
    readonly ForgetPool: { readonly pool: string }
    /** Uses up the one chance to see a pool's recovery key. */
    readonly RevealPoolKey: { readonly name: string; readonly node: string; readonly uid: string }
    /** Looks at the disks below pools, by their ids; at most 50. */
    readonly JudgePools: { readonly pools: readonly string[] }
  }
}

/** The kind. */
export const pool = defineKind({
  resource: pools,
  decisions: {
    CreatePool: decideCreatePool,
    DeletePool: decideDeletePool,
    ForgetPool: decideForgetPool,
    JudgePools: decideJudgePools,
    RevealPoolKey: decideRevealPoolKey,
  },
})
