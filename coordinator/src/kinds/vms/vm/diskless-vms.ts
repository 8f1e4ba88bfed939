/**
 * Selects the running VMs that are to migrate to their replicas, because they attached a volume
 * without one before its class had local access. They are never restarted for that.
 */
import { isDiskful, type VirtualMachine, type Volume } from '@keelson/shared/model'
import {
  createSelection,
  hasLocalAccess,
  isDisklessWriter,
  type StateView,
} from '../../../state/index.ts'
import { isShutDown } from '../../common/lookup.ts'
import { replicationSettings } from '../../storage/replication/settings.ts'
import { LIBVIRT } from './libvirt.ts'
import { hasLastMigrationFailed, whyNotLiveMigratable } from './migratability.ts'
import { whyTiedToNode } from './pending-stop.ts'

const volumesWithClient = createSelection(({ status }: Volume) => !status.replicas.every(isDiskful))
const migratingVms = createSelection(({ status }: VirtualMachine) => status.targetNode !== '')

/** The VMs that can start their migration now. None while any other VM migrates. */
export function disklessVmsToMigrate(state: StateView): readonly string[] {
  if (!replicationSettings(state).heal || isShutDown(state)) return []
  if (migratingVms(state.virtualMachines).length > 0) return []

  const users = volumesWithClient(state.volumes)
    .filter((volume) => hasLocalAccess(state, volume))
    .flatMap((volume) =>
      [...state.nodeIndex.vmsOf(volume.meta.name)].filter((name) => {
        const vm = state.virtualMachines.get(name)!
        return isDisklessWriter(volume, vm.status.node) && canMigrateNow(state, vm)
      }),
    )

  return [...new Set(users)].sort()
}

function canMigrateNow(state: StateView, vm: VirtualMachine): boolean {
  const { meta, status } = vm
  if (status.phase !== 'Running' || status.engine?.name !== LIBVIRT) return false
  if (whyTiedToNode(vm) || whyNotLiveMigratable(state, vm)) return false

  // An agent of 0.5.0 reports no `enforcedCopies`. Its upgrade would interrupt the migration.
  const isSteady = status.disks
    .flatMap(({ volume }) => state.volumes.get(volume)?.status.replicas ?? [])
    .every(({ enforcedCopies, phase }) => phase === 'Ready' && enforcedCopies !== undefined)

  return isSteady && !hasLastMigrationFailed(state, meta.name)
}
