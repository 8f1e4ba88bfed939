/**
 * A planned shutdown of the whole cluster. While the cluster record marks it, VMs keep their specs
 * and placement but are sent to no node, and offline nodes are neither fenced nor replaced.
 */
import { defineKind } from '../../kind.ts'
import { decideShutDownCluster, decideStartCluster } from './shutdown.ts'

export { shutdownStatus, vmsMeantToRun } from './shutdown.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly ShutDownCluster: {
      readonly force: boolean
      readonly stopsPods?: boolean
      readonly dryRun?: boolean
    }
    readonly StartCluster: {
      /** The nodes with a session. After a cold start, the records still show the old phases. */
      readonly connectedNodes: readonly string[]
      readonly withoutNodes: readonly string[]
      readonly dryRun?: boolean
    }
  }
}

export const shutdown = defineKind({
  decisions: { ShutDownCluster: decideShutDownCluster, StartCluster: decideStartCluster },
})
