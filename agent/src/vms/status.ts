/** What a node reports about its VMs. Pure. */
import type { ItemPhase } from '@keelson/shared/model'
import type { ItemReport, MachineState } from '@keelson/shared/node-items'
import type { MachinePlan } from './plan-context.ts'
import type { MachineSpec } from './spec.ts'

/** What agents say that can move machines while they run, whether there is a libvirt or not. */
export const MOVES = 'machine-move'
/** What agents say that end machines whose volumes have lost their majority. */
export const WATCHDOG = 'machine-watchdog'
/** The capability to pause a guest for a snapshot of its unreplicated disks. */
export const PAUSES = 'machine-pause'
/** What hosts say that can give machines a TPM. */
export const TPM = 'tpm'

/** A report with only a state. */
export function plainReport(
  phase: ItemPhase,
  state: MachineState,
  message: string,
): ItemReport<'machine'> {
  return { phase, message, status: { state, addresses: [] } }
}

/** The report that follows from a plan. `addresses` are by MAC address. */
export function reportOf(
  { gaveUp, message, movedTo, phase, state, step }: MachinePlan,
  spec: MachineSpec | undefined,
  startedAt: number | undefined,
  addresses: ReadonlyMap<string, readonly string[]>,
): ItemReport<'machine'> {
  const own = (spec?.interfaces ?? []).flatMap(({ macAddress, name }) => {
    const all = addresses.get(macAddress.toLowerCase()) ?? []
    // Every card has one of these, and nobody else can use it.
    const ipAddresses = all.filter((address) => !address.toLowerCase().startsWith('fe80:'))
    return ipAddresses.length > 0 ? [{ interface: name, ipAddresses }] : []
  })
  return {
    phase,
    message,
    status: {
      state,
      startedAt: state === 'Running' ? startedAt : undefined,
      movedTo,
      gaveUp: gaveUp || undefined,
      generation: step ? undefined : spec?.generation,
      addresses: own,
    },
  }
}
