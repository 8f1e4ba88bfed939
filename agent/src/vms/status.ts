/** Builds the node's VM status reports, and names its VM capabilities. Pure. */
import type { ItemPhase } from '@keelson/shared/model'
import type { ItemReport, VmState } from '@keelson/shared/node-items'
import type { VmPlan } from './plan-context.ts'
import type { VmSpec } from './spec.ts'

/** The agent supports live migration, whether or not libvirt is installed. */
export const LIVE_MIGRATION_CAPABILITY = 'machine-move'
/** The agent kills VMs whose volumes have lost quorum. */
export const WATCHDOG_CAPABILITY = 'machine-watchdog'
/** The node can give VMs a TPM. */
export const TPM_CAPABILITY = 'tpm'

/** A report with only a state. */
export function plainReport(
  phase: ItemPhase,
  state: VmState,
  message: string,
): ItemReport<'machine'> {
  return { phase, message, status: { state, addresses: [] } }
}

/** Acknowledges the removal request with this ID. */
export function removalReport(removalId = 0): ItemReport<'machine'> {
  return { phase: 'Absent', message: '', status: { state: 'Stopped', addresses: [], removalId } }
}

/**
 * Builds a VM's status report for the coordinator from its plan. `addresses` has the guest's IP
 * addresses, by MAC address.
 */
export function buildVmReport(
  {
    gaveUp: failedMigrationId,
    message,
    movedTo: migratedToNode,
    phase,
    state,
    step: pendingStep,
  }: VmPlan,
  spec: VmSpec | undefined,
  startedAt: number | undefined,
  addresses: ReadonlyMap<string, readonly string[]>,
): ItemReport<'machine'> {
  const interfaceAddresses = (spec?.interfaces ?? []).flatMap(({ macAddress, name }) => {
    const reported = addresses.get(macAddress.toLowerCase()) ?? []
    // Every NIC has a link-local address, which is of no use to others.
    const ipAddresses = reported.filter((address) => !address.toLowerCase().startsWith('fe80:'))
    return ipAddresses.length > 0 ? [{ interface: name, ipAddresses }] : []
  })

  return {
    phase,
    message,
    status: {
      state,
      startedAt: state === 'Running' ? startedAt : undefined,
      movedTo: migratedToNode,
      gaveUp: failedMigrationId || undefined,
      // The spec's generation counts as applied only when no step is left.
      generation: pendingStep ? undefined : spec?.generation,
      failoverRevision: spec?.failover?.revision,
      addresses: interfaceAddresses,
    },
  }
}
