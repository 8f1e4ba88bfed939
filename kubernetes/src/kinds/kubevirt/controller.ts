/** The controller that runs placed VMs on KubeVirt and reports their status to the coordinator. */

import {
  type KubernetesObject,
  type VirtualMachine,
  VirtualMachinePhase,
} from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { type KubeObject, keyOf } from '../../api-server/index.ts'
import { areVmsSuspended } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { isManagedByKeelson } from '../published/index.ts'
import { createApplier } from './apply.ts'
import { attachmentProblem } from './attachments.ts'
import { removeSeed } from './cloud-init.ts'
import { findHeldDisks } from './disk-users.ts'
import { whyUnsupportedByKubeVirt } from './domain.ts'
import { watchKubeVirt } from './engine.ts'
import type { Guest } from './guest.ts'
import { hotplugDisks, withHotpluggedDisks } from './hotplug.ts'
import { createMigrationReconciler } from './migration.ts'
import { isAdoptedVm, kubeVirtVmKey } from './names.ts'
import { createNativeGuestResolver } from './native-guests.ts'
import { createNetworkAttacher } from './network-attachments.ts'
import { INSTANCES, type KubeVirtVm, type KubeVirtVmi, VIRTUAL_MACHINES } from './objects.ts'
import { forwardPowerRequest } from './power.ts'
import { refusalOf } from './refusal.ts'
import { ENGINE, engineReport, isReportRecorded, pendingRestartOf } from './report.ts'
import { isForKubeVirt } from './selection.ts'
import { powerRequestOf, toRunStrategy } from './strategy.ts'
import { buildKubeVirtVm, powerAndPlacement, predatesRestart } from './vm-manifest.ts'
import { watchVmNodeMapping } from './vm-nodes.ts'

/** Finds the guests of one kind of object. */
export interface GuestResolver {
  /** What an object says of its VM's guest, or what it waits for as a sentence. */
  resolve(vm: VirtualMachine, object: KubernetesObject): Promise<Guest | string>
  /** Names each VM whose object changes. Settings such as the firmware are not in its record. */
  follow(look: (vm: string) => void): void
}

/** How often it is looked whether what was missing is there. */
const AGAIN_MS = 15_000
/** How often a VM in transition is checked. */
const SOON_MS = 5_000

/** A VM with its current objects. */
interface Scene {
  readonly machine: VirtualMachine
  readonly seen: KubeVirtVm | undefined
  readonly instance: KubeVirtVmi | undefined
}

/**
 * Creates the controller; its keys are VM names. `guests` says how to find the guest for each kind
 * of object that VMs are created for.
 */
export function createKubeVirtController(
  world: ControllerContext,
  guests: Readonly<Record<string, GuestResolver>>,
): Controller {
  const { virtualMachines } = world.cluster
  const calls = world.cluster.api.virtualMachines
  const engine = watchKubeVirt(world)
  const places = watchVmNodeMapping(world)
  const plainGuest = createNativeGuestResolver(world)
  const apply = createApplier(world)
  const move = createMigrationReconciler(world, places)
  const { plug, unplug } = createNetworkAttacher(world)

  async function guestOf(vm: VirtualMachine): Promise<Guest | string> {
    const { kubernetes } = vm.meta!
    if (!kubernetes) return plainGuest(vm)

    const resolver = guests[kubernetes.kind]
    return resolver
      ? resolver.resolve(vm, kubernetes)
      : `no controller handles objects of kind ${kubernetes.kind}`
  }

  /** Steers a VM to its assigned node, and reports its status. */
  async function lead(
    { instance, machine, seen }: Scene,
    refusal = '',
  ): Promise<number | undefined> {
    const isMigrating = (await engine.find())?.hasOpenMigration(kubeVirtVmKey(machine)) ?? false
    const migrationProblem = instance ? await move(machine, instance, isMigrating) : ''
    const remark = (await attachmentProblem(world, instance)) || refusal
    await tell({ machine, seen, instance }, migrationProblem, remark)
    if (migrationProblem || machine.status!.targetNode) return SOON_MS

    // A failed attachment does not change the instance.
    return remark || instance?.status?.phase === 'Scheduling' ? AGAIN_MS : undefined
  }

  async function tell(
    { instance, machine, seen }: Scene,
    migrationProblem: string,
    refusal = '',
  ): Promise<void> {
    const found = engineReport(seen, instance, places.hostOf)
    if (!found) return

    const { meta, status } = machine
    const isMoving = status!.targetNode !== ''

    // A new message fails a migration, so remarks that do not hinder it wait until it has ended.
    const message = isMoving
      ? migrationProblem || found.message
      : found.message || migrationProblem || refusal || pendingRestartOf(seen)

    // An obstacle reported before the migration is withdrawn once, so that it counts as new.
    const isOnSource =
      found.phase === VirtualMachinePhase.VIRTUAL_MACHINE_PHASE_RUNNING &&
      found.node === status!.node

    const isRepeated =
      isMoving &&
      isOnSource &&
      migrationProblem !== '' &&
      migrationProblem === status!.engine?.message

    const report = { ...found, message: isRepeated ? '' : message }
    if (isReportRecorded(report, status!.engine)) return

    await calls.reportVirtualMachine({ name: meta!.name, report })
  }

  /**
   * Passes on `virtctl start` and `stop`. Returns true while a stop has not reached the record,
   * because applying that record would restart the guest. A start waits for its placement anyway.
   */
  async function followPowerRequest({ machine, seen }: Scene): Promise<boolean> {
    const request = seen && powerRequestOf(seen)
    if (!seen || !request || request === toRunStrategy(machine.spec!.runPolicy)) return false

    await forwardPowerRequest(world, machine, request).catch((error: unknown) => {
      if (!isCode(error, 'RESOURCE_EXHAUSTED') && !isCode(error, 'FAILED_PRECONDITION')) throw error

      const { message } = KeelsonError.from(error)
      const object = { ...VIRTUAL_MACHINES, metadata: seen.metadata }
      world.tell({ object, type: 'Warning', reason: 'Refused', message })
    })

    return request === 'Halted'
  }

  /** Returns KubeVirt's refusal, if any. A VM with a refused change can still stop and migrate. */
  async function applyVm(wanted: KubeVirtVm, seen: KubeVirtVm | undefined): Promise<string> {
    const cause = await apply(VIRTUAL_MACHINES, wanted, seen).then(() => '', refusalOf)
    if (cause && seen) {
      await world.api
        .patch(VIRTUAL_MACHINES, keyOf(seen), powerAndPlacement(wanted, seen))
        .catch(refusalOf)
    }

    return cause && `KubeVirt refuses the ${seen ? 'change' : 'VM'}: ${cause}`
  }

  /** Hotplugs disks. Returns the guest with the disks that it can have now, and any obstacle. */
  async function attachDisks(
    { instance, machine, seen }: Scene,
    desired: Guest,
  ): Promise<readonly [Guest, string]> {
    const instances = (await engine.find())!.instances.all()
    const held = findHeldDisks(desired, seen, instances, (disk) => {
      const { volume = '' } = machine.status!.disks.find(({ name }) => name === disk.name) ?? {}
      return world.cluster.volumes.all().get(volume)?.status?.attachments[0]?.node
    })

    const disks = desired.disks.filter((one) => !held.some(({ disk }) => disk === one))
    const guest = { ...desired, disks }
    const canHotplug = instance && !machine.status!.targetNode
    const refusal = canHotplug ? await hotplugDisks(world, guest, instance) : ''
    return [withHotpluggedDisks(guest, instance), held[0]?.message ?? refusal]
  }

  /** Makes KubeVirt run it as it is wanted. */
  async function run(scene: Scene): Promise<number | undefined> {
    const { instance, machine, seen } = scene
    const problem =
      (seen && !isManagedByKeelson(seen) && takenBy(seen)) ||
      whyUnsupportedByKubeVirt(machine.spec!.compute!) ||
      places.problem(machine)

    const found = problem || (await guestOf(machine))
    const guest = typeof found === 'string' ? found : await plug(machine, found)
    if (typeof guest === 'string') {
      // Nothing hinders what is not to run.
      if (machine.status!.node) await tell(scene, guest)
      return AGAIN_MS
    }

    if (await followPowerRequest(scene)) {
      await tell(scene, '')
      return SOON_MS
    }

    const [attached, obstacle] = await attachDisks(scene, guest)
    const wanted = buildKubeVirtVm(machine, attached, places.of(machine))
    if (obstacle && !instance && wanted.spec.runStrategy !== 'Halted') {
      await tell(scene, obstacle)
      return AGAIN_MS
    }

    // Reported in advance, so that the VM's record stays until KubeVirt releases it.
    if (!machine.status!.engine) await tell({ ...scene, seen: wanted }, '')

    await places.label(machine.meta!.name, machine)

    const refusal = await applyVm(wanted, seen)
    // KubeVirt shuts it down, and makes another one.
    if (
      seen &&
      instance &&
      !instance.metadata.deletionTimestamp &&
      predatesRestart(instance, seen)
    ) {
      await world.api.remove(INSTANCES, instance)
    }

    return machine.status!.engine && lead({ ...scene, seen: seen ?? wanted }, refusal || obstacle)
  }

  /** Removes the VM from KubeVirt, and reports when nothing is left of it. */
  async function end({ instance, machine, seen }: Scene): Promise<undefined> {
    if (seen && isManagedByKeelson(seen)) {
      if (!seen.metadata.deletionTimestamp) await world.api.remove(VIRTUAL_MACHINES, seen)
    } else if (!instance) {
      await places.label(machine.meta!.name)
      await unplug(machine, kubeVirtVmKey(machine).split('/')[0]!)
      await removeSeed(world, machine)
      await calls.reportVirtualMachine({ name: machine.meta!.name, gone: true })
    }

    return undefined
  }

  return {
    name: 'machines',
    follow(look) {
      engine.follow((_, vm) => look(vm))
      virtualMachines.onChange(look)
      for (const resolver of Object.values(guests)) resolver.follow(look)
    },
    async reconcile(name) {
      const machine = virtualMachines.all().get(name)
      if (!machine) await places.label(name)
      if (!machine || isRunElsewhere(machine)) return undefined

      const found = await engine.find()
      const key = kubeVirtVmKey(machine)
      const seen = found?.machines.all().get(key)
      const scene = { machine, seen, instance: found?.instances.all().get(key) }
      const { deletionRequestedAt, kubernetes } = machine.meta!
      // Objects go with their definitions: without KubeVirt there are none.
      if (deletionRequestedAt) return end(scene)
      if (!found || !(await isForKubeVirt(world, machine))) return AGAIN_MS

      await places.listed

      // The suspension controller halts the VM, and applying its record would start it again.
      if (await areVmsSuspended(world.cluster, key.split('/')[0]!)) {
        if (seen && machine.status!.engine) await tell(scene, '')
        return SOON_MS
      }

      if (!isAdoptedVm(kubernetes)) return run(scene)
      if (!scene.instance || !places.mustStop(machine)) return seen && lead(scene)

      await tell(scene, 'the VM cannot be migrated live; its owner has to stop it')
      return AGAIN_MS
    },
  }
}

/**
 * Agents keep the VMs they ran before the Kubernetes layer existed, or two guests would share a
 * disk.
 */
function isRunElsewhere({ status }: VirtualMachine): boolean {
  return status?.engine !== undefined && status.engine.name !== ENGINE
}

function takenBy({ metadata }: KubeObject): string {
  const by = metadata.labels?.['app.kubernetes.io/managed-by']
  return (
    `VirtualMachine ${metadata.namespace}/${metadata.name} already ` +
    `exists${by ? `, managed by ${by}` : ''}: delete it so that Keelson can create its own`
  )
}
