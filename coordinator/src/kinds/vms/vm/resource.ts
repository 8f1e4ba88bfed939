/** Defines the API resource for VMs. */
import { virtualMachineCodec } from '@keelson/shared/codec'
import { closedReason } from '../../common/closed-vms.ts'
import { findNode } from '../../common/lookup.ts'
import { defineResource } from '../../kind.ts'
import { vmCheck } from './convergence.ts'

/** VMs in the API. The locality and status of each disk are derived when a VM is read. */
export const virtualMachines = defineResource({
  message: 'VirtualMachine',
  kind: 'virtualMachine',
  codec: virtualMachineCodec,
  convergence: vmCheck,
  selects({ node = '', tenant = '' }, state) {
    if (node === '' && tenant === '') return undefined
    if (node !== '') findNode(state, node)
    return ({ meta, status }) =>
      (node === '' || status.node === node) && (tenant === '' || meta.tenant === tenant)
  },
  derived: ['status.disks.local', 'status.disks.message', 'status.closedReason'],
  present(vm, { state }) {
    const { disks, node } = vm.status
    const derivedDisks = disks.map((disk) => {
      const volume = state.volumes.get(disk.volume)?.status
      const local = volume?.replicas.some(
        (replica) =>
          replica.node === node && replica.role === 'Diskful' && replica.phase === 'Ready',
      )

      const message = volume?.phase === 'Ready' ? '' : `the volume is ${volume?.phase ?? 'gone'}`
      return { ...disk, local: local === true, message }
    })

    const reason = closedReason(state, vm)
    const status = { ...vm.status, disks: derivedDisks, ...(reason && { closedReason: reason }) }
    return { ...vm, status }
  },
})
