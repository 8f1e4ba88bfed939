/** Storage migration: changes a volume's pool, class or replica count, even while a VM uses it. */
import { defineKind } from '../../kind.ts'
import { onNodes } from './on-nodes.ts'
import { decideMigrateVolume } from './start.ts'

declare module '../../common/command.ts' {
  interface Commands {
    /** A field that is absent, empty or 0 keeps its value, or takes it from a new class. */
    readonly MigrateVolume: {
      readonly volume: string
      readonly storageClass?: string
      readonly pool?: string
      readonly replicas?: number
      readonly encrypted?: boolean
      readonly nodes?: readonly string[]
      readonly bandwidthBytesPerSecond?: number
      readonly leaveSnapshots?: boolean
      /** Why the volume cannot go offline, as its node reports. */
      readonly busy?: string | undefined
    }
  }
}

export const volumeMigrationKind = defineKind({
  onNodes,
  decisions: { MigrateVolume: decideMigrateVolume },
})
