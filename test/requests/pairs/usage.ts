/** Recounts tenants' usage from the records, as the manual defines it, without Keelson's index. */
import { isHidden, type ObjectMeta, type Volume } from '@keelson/shared/model'
import type { StateView } from '../../../coordinator/src/state/index.ts'

/** By the field of the quota, with "class NAME" for a storage class. */
export type Usage = ReadonlyMap<string, number>

/** Whether an owner is the tenant or one of its descendants. */
export function isInTree(owner: string | undefined, tenant: string): boolean {
  return `${owner}-`.startsWith(`${tenant}-`)
}

/** The limits that a tenant has of its own. */
export function quotaOf(state: StateView, tenant: string): Usage {
  const quota = state.table('tenant').get(tenant)?.spec.quota
  const limits = new Map<string, number>()
  for (const [key, limit] of Object.entries(quota ?? {})) {
    if (typeof limit === 'number') limits.set(key, limit)
  }

  for (const [name, limit] of Object.entries(quota?.classStorageBytes ?? {})) {
    limits.set(`class ${name}`, limit)
  }

  return limits
}

/** What a tenant and its descendants use. */
export function usageOf(state: StateView, tenant: string): Usage {
  const usage = new Map<string, number>()
  const add = (key: string, amount: number): unknown =>
    usage.set(key, (usage.get(key) ?? 0) + amount)

  const counts = ({ meta }: { readonly meta: ObjectMeta }): boolean =>
    isInTree(meta.tenant, tenant) && meta.deletionRequestedAt === undefined

  for (const { spec, status } of [...state.table('virtualMachine').values()].filter(counts)) {
    add('virtualMachines', 1)
    if (spec.runPolicy === 'Halted' && status.node === '') continue

    add('cpuMillis', spec.compute.vcpus * 1_000)
    add('memoryBytes', spec.compute.memoryBytes)
  }

  for (const { meta, status } of [...state.snapshots.values()].filter(counts)) {
    if (isHidden(meta.name)) continue

    add('snapshots', 1)
    add('snapshotBytes', status.sizeBytes)
  }

  // A tree may exceed each limit by one rescue disk or new boot volume.
  const allowance = new Map<string, number>()
  for (const volume of [...state.volumes.values()].filter(counts)) {
    const isTemporary = isTemporaryBootDisk(state, volume)
    for (const [key, amount] of volumeUsage(volume)) {
      add(key, amount)
      if (isTemporary) allowance.set(key, Math.max(allowance.get(key) ?? 0, amount))
    }
  }

  for (const [key, amount] of allowance) add(key, -amount)

  return usage
}

/** A migrating volume counts once, but in both its classes. */
function volumeUsage({ spec, status }: Volume): Usage {
  if (status.temporaryFor !== undefined) return new Map()

  const target = status.migration?.spec ?? spec
  return new Map([
    ['volumes', 1],
    ['storageBytes', spec.sizeBytes],
    [`class ${spec.storageClass}`, spec.sizeBytes],
    [`class ${target.storageClass}`, spec.sizeBytes],
  ])
}

function isTemporaryBootDisk(state: StateView, { meta }: Volume): boolean {
  return [...state.table('virtualMachine').values()].some(({ bootChange, status }) => {
    if (status.rescue?.volume === meta.name) return true

    const goal = bootChange?.goal
    if (!goal || goal.type === 'Unrescue' || goal.volume.uid !== meta.uid) return false
    return goal.type === 'Rescue' || !goal.keepsOldVolume
  })
}

/** Returns a check for usage above a quota. Usage that a lowered quota finds may stay. */
export function createQuotaCheck(): (state: StateView) => readonly string[] {
  const previous = new Map<string, Usage>()

  return (state) =>
    state
      .table('tenant')
      .sortedIds()
      .flatMap((tenant) => {
        const quota = quotaOf(state, tenant)
        if (quota.size === 0) return []

        const [before, usage] = [previous.get(tenant), usageOf(state, tenant)]
        previous.set(tenant, usage)
        return [...quota].flatMap(([key, limit]) => {
          const used = usage.get(key) ?? 0
          const isOver = used > Math.max(limit, before?.get(key) ?? 0)
          return isOver ? `${tenant} uses ${used} of ${limit} ${key}` : []
        })
      })
}
