/** Form fields for a tenant's quota. */
import { parseSizeInput, type TenantResources } from '@keelson/shared/model'
import type { Field, Values } from './action.ts'

const hint = "Leave empty to share the parent's quota."
const GIB = 2 ** 30

const sizeOf = (sizeBytes: number | undefined) => {
  if (sizeBytes === undefined) return ''
  return sizeBytes % GIB === 0 ? `${sizeBytes / GIB}GiB` : `${sizeBytes}B`
}

/** A field for each amount that most tenants have. */
export function quotaFields(quota: TenantResources): readonly Field[] {
  const { cpuMillis, memoryBytes, storageBytes, virtualMachines } = quota
  const cpus = cpuMillis === undefined ? '' : String(cpuMillis / 1000)
  return [
    { name: 'cpus', label: 'Virtual CPUs', kind: 'text', initial: cpus, hint },
    { name: 'memory', label: 'Memory', kind: 'size', initial: sizeOf(memoryBytes), hint },
    { name: 'storage', label: 'Volumes', kind: 'size', initial: sizeOf(storageBytes), hint },
    {
      name: 'machines',
      label: 'VMs',
      kind: 'text',
      hint,
      initial: virtualMachines === undefined ? '' : String(virtualMachines),
    },
  ]
}

/** A count; what is none must not become "no bound". */
export function parseCount(text: string): number {
  const value = Number(text)
  if (text.trim() !== '' && Number.isFinite(value) && value >= 0) return value
  throw new Error(`"${text}" is not a number`)
}

/** The quota with what was typed; amounts without a field stay. */
export function applyFormToQuota(
  before: TenantResources,
  { cpus = '', machines = '', memory = '', storage = '' }: Values,
): TenantResources {
  const { cpuMillis, memoryBytes, storageBytes, virtualMachines, ...rest } = before
  return {
    ...rest,
    ...(cpus.trim() && { cpuMillis: parseCount(cpus) * 1000 }),
    ...(memory.trim() && { memoryBytes: parseSizeInput(memory, 'memory') }),
    ...(storage.trim() && { storageBytes: parseSizeInput(storage, 'capacity') }),
    ...(machines.trim() && { virtualMachines: parseCount(machines) }),
  }
}
