/**
 * Refuses writes that would break isolation between tenants, from any caller, administrators
 * included. A stored resource that already breaks a rule can still be changed, as long as the
 * change adds no violation.
 */
import { type Code, KeelsonError } from '@keelson/shared/errors'
import {
  isWithin,
  type ObjectMeta,
  type Router,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import type { StateView, Write } from '../../../state/index.ts'
import { allowedClasses } from '../../../state/index.ts'

/** A broken rule. */
interface Violation {
  readonly code: Code
  readonly message: string
  /** How the user can fix the violation. */
  readonly help: string
}

/** A VM without disks gets a firmware volume without a class, which is no larger than this. */
const MAX_FIRMWARE_BYTES = 2 ** 22

/** Raises the first violation that the writes would add. */
export function enforceIsolation(state: StateView, writes: readonly Write[]): void {
  for (const write of writes) {
    const violations = isolationViolations(state, write)
    if (violations.length === 0) continue

    const value = state.table(write.kind).get(write.id)
    const existing = isolationViolations(state, { ...write, value } as Write)
    const added = violations.find(({ message }) => !existing.some((old) => old.message === message))
    if (added) throw new KeelsonError(added.code, added.message, { details: [added.help] })
  }
}

/** Raises the first violation of a stored record. */
export function checkIsolation(state: StateView, record: Omit<Write, 'id'>): void {
  const [first] = isolationViolations(state, record as Write)
  if (first) throw new KeelsonError(first.code, `${first.message}; ${first.help}`)
}

/** Raises for a tenant's VM that is attached to a node's link instead of a network. */
export function checkTenantInterfaces({ meta, status }: VirtualMachine): void {
  const directInterface = status.interfaces.find(({ portKey }) => portKey === undefined)
  // KubeVirt resolves such a name in the tenant's own namespace.
  if (!directInterface || meta.tenant === undefined || status.engine?.name === 'KubeVirt') return

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `tenant "${meta.tenant}" reaches the node link "${directInterface.network}" without port security; attach the VM to an external network instead`,
  )
}

function isolationViolations(state: StateView, { kind, value }: Write): readonly Violation[] {
  if (value === undefined) return []
  if (kind === 'router') return foreignMembers(state, value)
  if (kind === 'virtualMachine') return duplicateMacs(state, value)
  return kind === 'volume' ? forbiddenClass(state, value) : []
}

/**
 * A router's networks and VMs must belong to its tenant or a descendant. Shared access is not
 * enough, because the router is the gateway of those networks and exposes those VMs.
 */
function foreignMembers(state: StateView, { meta, spec }: Router): readonly Violation[] {
  const { name, tenant = '' } = meta
  const isForeign = (record: { readonly meta: ObjectMeta } | undefined): boolean =>
    record !== undefined && !isWithin(record.meta.tenant ?? '', tenant)

  const networks = spec.networks
    .filter((network) => isForeign(state.table('network').get(network)))
    .map((network) => `network "${network}"`)

  const vms = (spec.exit?.floatingAddresses ?? [])
    .filter(({ virtualMachine }) => isForeign(state.virtualMachines.get(virtualMachine)))
    .map(({ virtualMachine }) => `VM "${virtualMachine}"`)

  return [...networks, ...vms].map((member) => ({
    code: 'FAILED_PRECONDITION',
    message: `${member} does not belong to tenant "${tenant}", which owns router "${name}"`,
    help: 'use a router of the tenant that owns it instead',
  }))
}

/** Nodes name a VM's links after their MAC addresses, so a duplicate would unplug the other VM. */
function duplicateMacs(state: StateView, { meta, status }: VirtualMachine): readonly Violation[] {
  return status.interfaces
    .filter(({ macAddress }) => state.plugged.vmsWithMac(macAddress).some((vm) => vm !== meta.name))
    .map(({ macAddress }) => ({
      code: 'ALREADY_EXISTS',
      message: `MAC address ${macAddress} is used by another VM`,
      help: 'choose another MAC address',
    }))
}

function forbiddenClass(state: StateView, { meta, spec, status }: Volume): readonly Violation[] {
  const { name, tenant = '' } = meta
  const { sizeBytes, storageClass } = status.migration?.spec ?? spec
  const allowed = allowedClasses(state, tenant)
  if (!allowed || allowed.has(storageClass)) return []

  if (storageClass === '' && name.endsWith('-firmware') && sizeBytes <= MAX_FIRMWARE_BYTES) {
    return []
  }

  const message =
    storageClass === ''
      ? `volume "${name}" needs a storage class, because tenant "${tenant}" is limited to some`
      : `tenant "${tenant}" may not use class "${storageClass}"`

  const help = `it may use ${[...allowed].join(', ') || 'none: its ancestors allow other classes'}`
  return [{ code: 'FAILED_PRECONDITION', message, help }]
}
