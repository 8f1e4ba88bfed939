/**
 * Machines on a silent host that can start elsewhere without a word from anybody: the host lacks
 * the majority of every volume that they write to, and its agent ends such guests by itself.
 */
import type { VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { hasWrittenAll } from '../volume/users.ts'
import { volumeOf } from '../volume/writers.ts'
import { LIBVIRT } from './libvirt.ts'

/** What agents call it when they end guests that have lost their majority. */
const CAPABILITY = 'machine-watchdog'

/** So long it has to be outvoted: twice the time after which its host ends it. */
export const OUTVOTED_MS = 60_000

/** Whether the VM's agent stops it when its volumes lose quorum. */
export function hasSelfFencing(state: StateView, { status }: VirtualMachine): boolean {
  const capabilities = state.nodes.get(status.node)?.status.capabilities ?? []
  return status.engine?.name === LIBVIRT && capabilities.includes(CAPABILITY)
}

/** Why its silent host may go on running it; undefined if that is outvoted at this moment. */
export function whyNotOutvoted(state: StateView, vm: VirtualMachine): string | undefined {
  const { node } = vm.status
  if (!hasSelfFencing(state, vm)) return `${node} does not support self-fencing`
  const written = vm.spec.disks.filter(({ readOnly }) => !readOnly).map(volumeOf)
  if (written.length === 0) return 'it writes to no volume that is protected by quorum'
  const open = written.find((name) => {
    const volume = state.volumes.get(name)
    return !volume || !hasWrittenAll(state, volume, node)
  })
  return open && `volume ${open} is not known to have quorum on other nodes`
}
