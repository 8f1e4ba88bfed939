/** Reconciles VirtualMachine, the single-disk VM of older Cozystack versions. */
import type { Controller } from '../../controllers/index.ts'
import { type GroupKindModule, updateObjectStatus } from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import { createClaimLookup } from '../persistent-volume/index.ts'
import { resolveDiskSource, VM_DISKS, VM_INSTANCES, type VmDisk } from '../vm-disk/index.ts'
import type { VmInstance } from '../vm-instance/index.ts'
import { SIMPLE_VM_DEFINITION, SIMPLE_VMS, type SimpleVm } from './definition.ts'
import { isForeign, toVmDisk, toVmInstance } from './plan.ts'

/** The kind with all that belongs to it. */
export const VIRTUAL_MACHINE_MODULE: GroupKindModule = {
  definition: SIMPLE_VM_DEFINITION,
  controllers: (world) => [keepSimpleVms(world)],
}

/** Makes the controller; its keys are "namespace/name", those of its two objects, too. */
function keepSimpleVms(world: ControllerContext): Controller {
  const { api, objects } = world
  const vms = objects<SimpleVm>(SIMPLE_VMS)
  const disks = objects<VmDisk>(VM_DISKS)
  const instances = objects<VmInstance>(VM_INSTANCES)
  const claimed = createClaimLookup(world)
  return {
    name: SIMPLE_VMS.plural,
    follow(look) {
      vms.onChange(look)
      instances.onChange(look)
    },
    async reconcile(key) {
      const vm = vms.all().get(key)
      if (!vm || vm.metadata.deletionTimestamp) return undefined

      await Promise.all([disks.listed, instances.listed])

      const [disk, instance] = [disks.all().get(key), instances.all().get(key)]
      for (const seen of [disk, instance]) {
        if (isForeign(vm, seen)) {
          const message = `there is another ${seen!.kind} "${vm.metadata.name}": delete one`
          const fact = { status: 'False', reason: 'NameTaken', message } as const
          await updateObjectStatus(world, SIMPLE_VMS, vm, [{ type: 'Ready', ...fact }])
          return AGAIN_MS
        }
      }

      const wanted = toVmDisk(vm, true)
      const hasImage = resolveDiskSource(wanted, claimed()).as !== 'Missing'

      // What a disk begins with is decided once.
      const { storage } = wanted.spec
      if (!disk) await api.create(VM_DISKS, toVmDisk(vm, hasImage))
      else if (disk.spec.storage !== storage) await api.patch(VM_DISKS, key, { spec: { storage } })

      await api.apply(VM_INSTANCES, toVmInstance(vm))

      const { conditions = [], phase, host, address } = instance?.status ?? {}
      const fields = { phase: phase ?? null, host: host ?? null, address: address ?? null }
      await updateObjectStatus(world, SIMPLE_VMS, vm, conditions, fields)
      return undefined
    },
  }
}

/** How often it is looked whether a name is free. */
const AGAIN_MS = 15_000
