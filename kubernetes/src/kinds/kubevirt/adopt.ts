/**
 * Registers KubeVirt VMs made outside Keelson, such as the nodes of tenant clusters, with the
 * coordinator, so that they count against capacity and quota. Kubernetes chooses their first node,
 * and the coordinator any later one.
 */
import { type DeepPartial, VirtualMachineSpec } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import { recordName, tenantOf, VM_NAME_LABEL } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { findType, instanceTypeToDemand } from '../instance-type/index.ts'
import { type ClaimLookup, createClaimLookup, handleOf } from '../persistent-volume/index.ts'
import { watchKubeVirt } from './engine.ts'
import { isAdoptedVm } from './names.ts'
import { type KubeVirtVm, VIRTUAL_MACHINES } from './objects.ts'
import { SUSPENDED_STRATEGY, toRunPolicy } from './strategy.ts'
import { diskClaims, explicitSize, instanceTypeName } from './template.ts'

/** The key for which it is looked whether there is an engine. */
const FIND = 'engine'
/** The retry interval for finding capacity for a VM. */
const AGAIN_MS = 60_000

/** Creates the controller; its keys are "namespace/name". */
export function createVmAdoptionController(world: ControllerContext): Controller {
  const { api, cluster, tell } = world
  const { virtualMachines } = cluster
  const calls = cluster.api.virtualMachines
  const engine = watchKubeVirt(world)
  const claimed = createClaimLookup(world)

  async function specOf(theirs: KubeVirtVm, isPlaced: boolean) {
    const type = instanceTypeName(theirs)
    const size = type ? (await findType(api, type))?.spec : explicitSize(theirs)
    if (!size) return undefined

    // A suspended VM keeps its run policy, and with it its reservation.
    const runStrategy = theirs.metadata.annotations?.[SUSPENDED_STRATEGY]
    return {
      compute: instanceTypeToDemand(size),
      runPolicy: toRunPolicy(runStrategy ? { runStrategy } : theirs.spec),
      // Its disks may be in use where it runs: they count when the coordinator knows where that is.
      disks: isPlaced ? disksOf(theirs, claimed()) : [],
    } satisfies DeepPartial<VirtualMachineSpec>
  }

  return {
    name: 'adopted VMs',
    follow(look) {
      engine.follow(look)
      look(FIND)
      virtualMachines.onChange((name) => {
        const object = virtualMachines.all().get(name)?.meta?.kubernetes
        if (object && isAdoptedVm(object)) look(`${object.namespace}/${object.name}`)
      })
    },
    async reconcile(key) {
      const found = await engine.find()
      if (!found) return AGAIN_MS
      if (key === FIND) return undefined

      const [namespace = '', object = ''] = key.split('/')
      const name = recordName(VIRTUAL_MACHINES.kind, namespace, object)
      const record = virtualMachines.all().get(name)
      const theirs = found.machines.all().get(key)
      if (!theirs) {
        // Nothing is lost with the record: its volumes are those of claims.
        if (record && !record.meta!.deletionRequestedAt) {
          await calls.deleteVirtualMachine({ name, keepVolumes: true })
        }

        return undefined
      }

      if (theirs.metadata.labels?.[VM_NAME_LABEL] || theirs.metadata.deletionTimestamp) {
        return undefined
      }

      const { engine: told, node = '' } = record?.status ?? {}
      const spec = await specOf(theirs, node !== '' && told?.node === node)
      if (!spec) return undefined

      try {
        if (!record) {
          const { uid = '' } = theirs.metadata
          const kubernetes = { kind: VIRTUAL_MACHINES.kind, namespace, name: object, uid }
          await calls.createVirtualMachine({ name, spec, tenant: tenantOf(namespace), kubernetes })
          return undefined
        }

        const { compute, disks } = record.spec!
        const changed = VirtualMachineSpec.fromPartial({
          ...record.spec!,
          ...spec,
          compute: { ...compute, ...spec.compute },
          disks: spec.disks.length > 0 ? spec.disks : disks,
        })

        const expectedResourceVersion = record.meta!.resourceVersion
        if (!sameData(changed, record.spec)) {
          await calls.updateVirtualMachine({ name, spec: changed, expectedResourceVersion })
        }

        return undefined
      } catch (error) {
        if (isCode(error, 'ABORTED')) throw error

        const { message } = KeelsonError.from(error)
        const about = { ...VIRTUAL_MACHINES, metadata: theirs.metadata }
        tell({ object: about, type: 'Warning', reason: 'NoRoomKept', message })
        return AGAIN_MS
      }
    },
  }
}

function disksOf(theirs: KubeVirtVm, { claims, persistentVolumes, volumes }: ClaimLookup) {
  return diskClaims(theirs).flatMap(([name, claim]) => {
    const { volumeName = '' } = claims.get(`${theirs.metadata.namespace}/${claim}`)?.spec ?? {}
    const volume = handleOf(persistentVolumes.get(volumeName))
    if (volume === undefined || !volumes.has(volume)) return []
    return [{ name, source: { $case: 'volume' as const, value: volume } }]
  })
}
