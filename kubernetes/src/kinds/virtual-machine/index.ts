/** Reconciles VirtualMachine, the single-disk VM of older Cozystack versions. */
import type { Controller } from '../../controllers/index.ts'
import { type App, report } from '../apps-group/index.ts'
import { claimedIn } from '../persistent-volume/index.ts'
import { beginningOf, VM_DISKS, VM_INSTANCES, type VmDisk } from '../vm-disk/index.ts'
import type { VmInstance } from '../vm-instance/index.ts'
import type { World } from '../world.ts'
import { SIMPLE_MACHINE_DEFINITION, SIMPLE_MACHINES, type SimpleMachine } from './definition.ts'
import { diskOf, instanceOf, isForeign } from './plan.ts'

/** The kind with all that belongs to it. */
export const VIRTUAL_MACHINES: App = {
  definition: SIMPLE_MACHINE_DEFINITION,
  controllers: (world) => [keepSimpleMachines(world)],
}

/** Makes the controller; its keys are "namespace/name", those of its two objects, too. */
function keepSimpleMachines(world: World): Controller {
  const { api, objects } = world
  const machines = objects<SimpleMachine>(SIMPLE_MACHINES)
  const disks = objects<VmDisk>(VM_DISKS)
  const instances = objects<VmInstance>(VM_INSTANCES)
  const claimed = claimedIn(world)
  return {
    name: SIMPLE_MACHINES.plural,
    follow(look) {
      machines.onChange(look)
      instances.onChange(look)
    },
    async reconcile(key) {
      const machine = machines.all().get(key)
      if (!machine || machine.metadata.deletionTimestamp) return undefined
      await Promise.all([disks.listed, instances.listed])
      const [disk, instance] = [disks.all().get(key), instances.all().get(key)]
      for (const seen of [disk, instance])
        if (isForeign(machine, seen)) {
          const message = `there is another ${seen!.kind} "${machine.metadata.name}": delete one`
          const fact = { status: 'False', reason: 'NameTaken', message } as const
          await report(world, SIMPLE_MACHINES, machine, [{ type: 'Ready', ...fact }])
          return AGAIN_MS
        }
      const wanted = diskOf(machine, true)
      const hasImage = beginningOf(wanted, claimed()).as !== 'Missing'
      // What a disk begins with is decided once.
      const { storage } = wanted.spec
      if (!disk) await api.create(VM_DISKS, diskOf(machine, hasImage))
      else if (disk.spec.storage !== storage) await api.patch(VM_DISKS, key, { spec: { storage } })
      await api.apply(VM_INSTANCES, instanceOf(machine))
      const { conditions = [], phase, host, address } = instance?.status ?? {}
      const fields = { phase: phase ?? null, host: host ?? null, address: address ?? null }
      await report(world, SIMPLE_MACHINES, machine, conditions, fields)
      return undefined
    },
  }
}

/** How often it is looked whether a name is free. */
const AGAIN_MS = 15_000
