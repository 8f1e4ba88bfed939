/** The controller that maintains a Keelson VM for each VMInstance. */

import type { VirtualMachine } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { recordName, tenantOf } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import { watchPendingAddresses } from '../app/index.ts'
import {
  type ConditionInput,
  updateObjectStatus,
  warningConditions,
  watchClosedApps,
} from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import { hold, isHeld, isInstalled, letGo } from '../kubevirt/index.ts'
import { createClaimLookup } from '../persistent-volume/index.ts'
import {
  type DiskClass,
  STORAGE_CLASSES,
  VM_DISKS,
  VM_INSTANCES,
  type VmDisk,
} from '../vm-disk/index.ts'
import { createCompanionReconciler } from './companion.ts'
import type { VmInstance } from './definition.ts'
import { resolveInstanceDisks } from './disks.ts'
import { manifestOf, TOO_LARGE } from './manifest.ts'
import { createKeelsonNetworkFinder } from './networks.ts'
import { changedSpec, type Disk, newVm } from './plan.ts'
import { type InstanceSize, resolveInstanceSize } from './size.ts'
import { instanceConditions, instanceStatusFields } from './status.ts'

/** How often it is looked whether what was missing is there. */
const AGAIN_MS = 15_000
/** The retry interval until a VM with the same name is gone. */
const SOON_MS = 2_000

/** Creates the controller; its keys are "namespace/name". */
export function createVmInstanceController(world: ControllerContext): Controller {
  const { api, cluster, objects } = world
  const instances = objects<VmInstance>(VM_INSTANCES)
  const disks = objects<VmDisk>(VM_DISKS)
  const classes = objects<DiskClass>(STORAGE_CLASSES)
  const claimed = createClaimLookup(world)
  const companion = createCompanionReconciler(world)
  const ownNetworks = createKeelsonNetworkFinder(world)
  const addresses = watchPendingAddresses(world, VM_INSTANCES.kind, () => instances.all())
  const closed = watchClosedApps(world, VM_INSTANCES.kind)
  const hasEngine = isInstalled(world, 'virtualmachines.kubevirt.io')

  /** Object keys by VM name. */
  const keys = new Map<string, string>()

  const tell = async (
    instance: VmInstance,
    facts: readonly ConditionInput[],
    vm?: VirtualMachine,
  ) => {
    const fields = vm ? instanceStatusFields(vm) : { phase: 'Pending', host: null, address: null }
    const warnings = warningConditions([
      ...(await addresses.warningsOf(instance)),
      ...closed.warningsOf(instance),
      ...(manifestOf(instance, disks.all()) ? [] : [TOO_LARGE]),
    ])

    await updateObjectStatus(world, VM_INSTANCES, instance, [...facts, ...warnings], fields)
  }

  /** Without a VM, the instance is not ready; with one, it is only out of sync with its spec. */
  async function refuse(
    instance: VmInstance,
    vm: VirtualMachine | undefined,
    reason: string,
    message: string,
  ): Promise<number> {
    const fact = { status: 'False', reason, message } as const
    const facts: readonly ConditionInput[] = vm
      ? [...instanceConditions(vm, await hasEngine()), { type: 'Applied', ...fact }]
      : [
          { type: 'Placed', ...fact },
          { type: 'Ready', ...fact },
        ]

    await tell(instance, facts, vm)
    return AGAIN_MS
  }

  async function dispose(instance: VmInstance, vm: VirtualMachine | undefined) {
    if (!isHeld(instance)) return undefined

    if (!vm) {
      await letGo(api, VM_INSTANCES, instance)
      return undefined
    }

    const { deletionRequestedAt, name } = vm.meta!
    if (!deletionRequestedAt) {
      await cluster.api.virtualMachines.deleteVirtualMachine({ name, keepVolumes: true })
    }

    await tell(instance, instanceConditions(vm, await hasEngine()), vm)
    return SOON_MS
  }

  /** Creates the VM, or updates it to the desired spec. */
  async function follow(
    instance: VmInstance,
    vm: VirtualMachine | undefined,
    size: InstanceSize,
    found: readonly Disk[],
  ): Promise<void> {
    const { name, namespace = '', uid = '' } = instance.metadata
    const manifest = manifestOf(instance, disks.all())
    const kubernetes = { kind: VM_INSTANCES.kind, namespace, name, uid, manifest }
    const calls = cluster.api.virtualMachines
    const networks = await ownNetworks(instance, vm)
    if (!vm) {
      await calls.createVirtualMachine({
        name: recordName(VM_INSTANCES.kind, namespace, name),
        spec: newVm(instance, size, found, networks),
        tenant: tenantOf(namespace),
        kubernetes,
      })

      return
    }

    const spec = changedSpec(vm, instance, size, found, networks)

    // An object that was lost with its API server and recreated adopts its VM.
    const stored = vm.meta!.kubernetes
    const isOutdated = stored?.uid !== uid || stored.manifest !== manifest
    if (!spec && !isOutdated) return

    await calls.updateVirtualMachine({
      name: vm.meta!.name,
      ...(spec && { spec, expectedResourceVersion: vm.meta!.resourceVersion }),
      ...(isOutdated && { kubernetes }),
    })
  }

  return {
    name: VM_INSTANCES.plural,
    follow(look) {
      /** Keys of the objects that name a disk. */
      const users = new Map<string, Set<string>>()
      instances.onChange((key) => {
        const instance = instances.all().get(key)
        const { name, namespace = '' } = instance?.metadata ?? { name: '' }
        if (instance) keys.set(recordName(VM_INSTANCES.kind, namespace, name), key)

        for (const disk of instance?.spec.disks ?? []) {
          const diskKey = `${namespace}/${disk.name}`
          users.set(diskKey, (users.get(diskKey) ?? new Set()).add(key))
        }

        look(key)
      })
      addresses.onChange(look)
      closed.onChange(look)
      disks.onChange((disk) => {
        for (const key of users.get(disk) ?? []) look(key)
      })
      cluster.virtualMachines.onChange((name) => {
        const key = keys.get(name)
        if (key) look(key)
      })
    },
    async reconcile(key) {
      await Promise.all([disks.listed, classes.listed])
      const instance = instances.all().get(key)
      if (!instance) return undefined

      const { name, namespace = '' } = instance.metadata
      const record = recordName(VM_INSTANCES.kind, namespace, name)
      const vm = cluster.virtualMachines.all().get(record)
      if (instance.metadata.deletionTimestamp) return dispose(instance, vm)

      if (!isHeld(instance)) {
        await hold(api, VM_INSTANCES, instance)
        return undefined
      }

      if (vm?.meta?.deletionRequestedAt) {
        return refuse(
          instance,
          undefined,
          'NameInUse',
          'the previous VM of this name is still being deleted',
        )
      }

      const size = await resolveInstanceSize(api, instance)
      if (typeof size === 'string') return refuse(instance, vm, 'NoSuchType', size)

      const known = { ...claimed(), disks: disks.all(), classes: classes.all() }
      const found = resolveInstanceDisks(instance, known, !vm)
      if (typeof found === 'string') return refuse(instance, vm, 'WaitsForDisks', found)

      try {
        await companion(instance)
        await follow(instance, vm, size, found)
      } catch (error) {
        const { code, details, message } = KeelsonError.from(error)
        const reason = code === 'RESOURCE_EXHAUSTED' ? 'NoRoom' : 'Refused'
        return refuse(instance, vm, reason, [message, ...details].join('; '))
      }

      // The status of a created or changed VM is written once the coordinator reports it.
      if (vm) await tell(instance, instanceConditions(vm, await hasEngine()), vm)
      return undefined
    },
  }
}
