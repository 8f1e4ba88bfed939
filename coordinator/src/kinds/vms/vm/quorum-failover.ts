/**
 * Decides when a VM on an unreachable node can fail over without confirmation: the node lacks
 * quorum on every volume that the VM writes to, and its agent self-fences such guests.
 */
import type { VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { areWritesReplicated } from '../../storage/volume/exclusive-access.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { LIBVIRT } from './libvirt.ts'

/** By engine, the capability of agents that kill its guests on loss of quorum. */
const WATCHDOGS: ReadonlyMap<string | undefined, string> = new Map([
  [LIBVIRT, 'machine-watchdog'],
  ['KubeVirt', 'kubevirt-watchdog'],
])

/** Whether the VM's agent stops it when its volumes lose quorum. */
export function hasSelfFencing(state: StateView, { status }: VirtualMachine): boolean {
  const capabilities = state.nodes.get(status.node)?.status.capabilities ?? []
  const watchdog = WATCHDOGS.get(status.engine?.name)
  return watchdog !== undefined && capabilities.includes(watchdog)
}

/**
 * Why the unreachable node may keep running the VM; undefined if loss of quorum rules that out now.
 */
export function whyNoQuorumFailover(state: StateView, vm: VirtualMachine): string | undefined {
  const { node } = vm.status
  if (!hasSelfFencing(state, vm)) return `${node} does not support self-fencing`
  const written = vm.spec.disks.filter(({ readOnly }) => !readOnly).map(volumeOf)
  if (written.length === 0) return 'it writes to no volume that is protected by quorum'
  const open = written.find((name) => {
    const volume = state.volumes.get(name)
    return !volume || !areWritesReplicated(state, volume, node)
  })
  return open && `volume ${open} is not known to have quorum on other nodes`
}
