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

/**
 * Throws if a write would add a violation of tenant isolation. Violations that the stored record
 * already has are tolerated, so that such a record can still be changed.
 */
export function enforceIsolation(state: StateView, writes: readonly Write[]): void {
  for (const write of writes) {
    const violations = isolationViolations(state, write)
    if (violations.length === 0) continue

    const storedRecord = state.table(write.kind).get(write.id)
    const existing = isolationViolations(state, { ...write, value: storedRecord } as Write)
    const added = violations.find(({ message }) => !existing.some((old) => old.message === message))
    if (added) throw new KeelsonError(added.code, added.message, { details: [added.help] })
  }
}

/** Throws if a stored router, VM or volume breaks a rule of tenant isolation. */
export function checkIsolation(state: StateView, record: Omit<Write, 'id'>): void {
  const [first] = isolationViolations(state, record as Write)
  if (first) throw new KeelsonError(first.code, `${first.message}; ${first.help}`)
}

/**
 * Throws FAILED_PRECONDITION if a tenant's VM is attached directly to a node's link, such as a
 * bridge, where no port security applies.
 */
export function checkTenantInterfaces({ meta, status }: VirtualMachine): void {
  // Only interfaces in a Keelson network have a port key.
  const directInterface = status.interfaces.find(({ portKey }) => portKey === undefined)

  // KubeVirt VMs are exempt: KubeVirt looks the network name up in the tenant's own namespace, so
  // it does not refer to a node's link.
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
 * Returns a violation for each of a router's networks and floating IP targets (VMs) that does not
 * belong to the router's tenant or a descendant. Being shared with the tenant is not enough,
 * because the router is the gateway of those networks and exposes those VMs.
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

/**
 * Returns a violation for each MAC address of the VM that another VM also has. Nodes name a VM's
 * network devices after their MAC addresses, so a duplicate would disconnect the other VM.
 */
function duplicateMacs(state: StateView, { meta, status }: VirtualMachine): readonly Violation[] {
  return status.interfaces
    .filter(({ macAddress }) => state.plugged.vmsWithMac(macAddress).some((vm) => vm !== meta.name))
    .map(({ macAddress }) => ({
      code: 'ALREADY_EXISTS',
      message: `MAC address ${macAddress} is used by another VM`,
      help: 'choose another MAC address',
    }))
}

/**
 * Returns a violation if the volume's tenant may not use its storage class. During a storage
 * migration, the destination class is checked.
 */
function forbiddenClass(state: StateView, { meta, spec, status }: Volume): readonly Violation[] {
  const { name, tenant = '' } = meta
  const { sizeBytes, storageClass } = status.migration?.spec ?? spec
  const allowed = allowedClasses(state, tenant)
  if (!allowed || allowed.has(storageClass)) return []

  // A VM without disks gets a small firmware volume that has no class, which is always allowed.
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
