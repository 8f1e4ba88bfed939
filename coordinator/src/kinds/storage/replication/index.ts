/** Cluster-wide settings for rebuilding lost replicas and for DRBD resyncs. */
import type { ReplicationSettings } from '@keelson/shared/model'
import { defineKind } from '../../kind.ts'
import { decideUpdateReplicationSettings } from './settings.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly UpdateReplicationSettings: {
      /** Absent fields keep their values. */
      readonly settings: Partial<ReplicationSettings>
    }
  }
}

export const replication = defineKind({
  decisions: {
    UpdateReplicationSettings: decideUpdateReplicationSettings,
  },
})
