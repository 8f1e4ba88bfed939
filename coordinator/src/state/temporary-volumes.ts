/** Links the temporary volumes of operations to the volumes that they stand in for. */
import type { Volume } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import type { VmRecord } from './vm-record.ts'

/** The volume whose tenant and placement rules apply to this one: itself, unless it is a copy. */
export function ownerVolumeOf(state: StateView, volume: Volume): Volume {
  return state.volumes.get(volume.status.temporaryFor ?? '') ?? volume
}

/** The temporary volume that will take this one's place after a storage migration or reinstall. */
export function successorOf(state: StateView, { meta, status }: Volume): string | undefined {
  const { migration } = status
  if (migration && migration.stage !== 'Cleaning') return migration.temporaryVolume

  for (const name of state.nodeIndex.vmsOf(meta.name)) {
    const goal = state.table('virtualMachine').get(name)?.bootChange?.goal
    if (goal?.type === 'Reinstall' && goal.oldVolume.uid === meta.uid) return goal.volume.name
  }

  return undefined
}

/** The VM's rescue disk, or the new volume of its running reinstall or rescue. */
export function temporaryVolumeOf({ bootChange, status }: VmRecord): string | undefined {
  const goal = bootChange?.goal
  return goal && goal.type !== 'Unrescue' ? goal.volume.name : status.rescue?.volume
}
