/**
 * Maps bridge port settings to OVSDB columns. A setting that the desired state omits is left alone,
 * unless an earlier desired state set it.
 */
import type { BondMode, LacpMode } from '@keelson/shared/model'
import { setOf } from '../ovsdb/index.ts'
import type { PortSpec } from './spec.ts'
import type { SwitchPort } from './switch.ts'

const BOND_MODES: Readonly<Record<BondMode, string>> = {
  ActiveBackup: 'active-backup',
  BalanceSlb: 'balance-slb',
  BalanceTcp: 'balance-tcp',
}

const LACP: Readonly<Record<LacpMode, string>> = {
  Active: 'active',
  Off: 'off',
  Passive: 'passive',
}

const NOTHING = setOf([])

/** The value of the tag that lists the requested settings; empty if there are none. */
export function managedSettingsTag({ mtuBytes, vlanId }: PortSpec): string {
  return [mtuBytes && 'mtu', vlanId && 'vlan'].filter(Boolean).join(' ')
}

/** Mode and LACP of a port as in the database; undefined if it is no bond. */
export function bondSettings({ bond }: PortSpec): Pick<SwitchPort, 'bondMode' | 'lacp'> {
  return { bondMode: bond && BOND_MODES[bond.mode], lacp: bond && LACP[bond.lacp] }
}

/** Whether a port has the desired links and settings. */
export function portMatchesSpec(port: SwitchPort, spec: PortSpec): boolean {
  const { bond, links, mtuBytes, vlanId } = spec
  const { bondMode, lacp } = bondSettings(spec)
  const there = port.links.map(({ name }) => name)
  return (
    port.asked === managedSettingsTag(spec) &&
    there.length === links.length &&
    links.every((link) => there.includes(link)) &&
    (!bond || (port.bondMode === bondMode && port.lacp === lacp)) &&
    (vlanId === undefined || port.vlanId === vlanId) &&
    (mtuBytes === undefined || port.links.every((link) => link.wantedMtuBytes === mtuBytes))
  )
}

/** Columns of a port's row that have to be written; `before` is the port if there is one. */
export function portColumns(spec: PortSpec, before?: SwitchPort): object {
  const { bond, vlanId } = spec
  const { bondMode, lacp } = bondSettings(spec)
  const wasBond = before !== undefined && before.links.length > 1
  return {
    ...(bond && { bond_mode: bondMode, lacp }),
    ...(!bond && wasBond && { bond_mode: NOTHING, lacp: NOTHING }),
    ...(vlanId !== undefined && { tag: vlanId }),
    ...(vlanId === undefined && before?.asked.includes('vlan') && { tag: NOTHING }),
  }
}

/** The same for the row of a link. */
export function linkColumns({ mtuBytes }: PortSpec, before?: SwitchPort): object {
  if (mtuBytes !== undefined) return { mtu_request: mtuBytes }
  return before?.asked.includes('mtu') ? { mtu_request: NOTHING } : {}
}
