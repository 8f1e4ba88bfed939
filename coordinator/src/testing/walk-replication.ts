/** Translates the random replica actions of property tests (`walk.ts`) to coordinator commands. */
import type { Command } from '../kinds/index.ts'
import type { WalkAction } from './walk.ts'
import { type CommandContext, stampedCommand } from './world.ts'

/** The command of an action about replicas; undefined for another. */
export function replicationCommand(scene: CommandContext, step: WalkAction): Command | undefined {
  const { state } = scene

  switch (step.does) {
    case 'attachVolume': {
      const { force, node, shared, volume } = step
      const sharedMs = shared ? 10_000 : 0
      return stampedCommand(scene, 'AttachVolume', volume, { force, node, sharedMs, volume })
    }
    case 'detachVolume':
      return stampedCommand(scene, 'DetachVolume', step.volume, { volume: step.volume, node: '' })
    case 'addReplica':
      return stampedCommand(scene, 'AddReplica', step.volume, {
        volume: step.volume,
        node: '',
        pool: '',
      })
    case 'removeReplica': {
      const replicas = state.volumes.get(step.volume)?.status.replicas ?? []
      const node = replicas[step.position % Math.max(1, replicas.length)]?.node ?? 'n0'
      return stampedCommand(scene, 'RemoveReplica', step.volume, { volume: step.volume, node })
    }
    case 'verifyVolume':
      return stampedCommand(scene, 'VerifyVolume', step.volume, { volume: step.volume })
    default:
      return undefined
  }
}
