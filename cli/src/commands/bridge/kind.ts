/** Defines the table columns and detail view of bridges. */
import {
  type Bridge,
  type BridgeBond,
  bondModeToJSON,
  bridgeDatapathToJSON,
  bridgePhaseToJSON,
  lacpModeToJSON,
} from '@keelson/shared/api'
import { type Column, enumLabel, toneOf } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

/** A bridge's phase as a word. */
export function bridgePhase({ status }: Bridge): string {
  return enumLabel(bridgePhaseToJSON(status?.phase ?? 0), 'BRIDGE_PHASE_')
}

/** How bridges are shown. */
export const bridgeKind: Kind<Bridge> = {
  singular: 'bridge',
  plural: 'bridges',
  id: ({ meta, spec }) => `${spec?.node}/${meta?.name}`,
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'NODE', cell: ({ spec }) => spec?.node ?? '' },
    { title: 'PHASE', cell: bridgePhase, tone: toneOf },
    { title: 'PORTS', cell: (item) => portsOf(item).join(',') },
    { title: 'DATAPATH', cell: datapath },
    { title: 'MESSAGE', cell: ({ status }) => status?.message ?? '' },
    ...metaColumns<Bridge>(nowMs),
  ],
  describe(item, to, nowMs) {
    const phase = bridgePhase(item)
    to.fields([
      ...identityFields(item.meta),
      ['Node', item.spec?.node ?? ''],
      ['Phase', phase, toneOf(phase)],
      ['Message', item.status?.message ?? '', 'warning'],
      ['Ports', portsOf(item).join(', ') || 'none'],
      ['MTU', item.spec?.mtuBytes ? `${item.spec.mtuBytes} bytes` : ''],
      ['Datapath', datapath(item)],
      ...lifeFields(item.meta, nowMs),
    ])

    const bonds = item.spec?.bonds ?? []
    if (bonds.length > 0) to.section('Bonds:', (inner) => inner.table(bondColumns, bonds))
  },
}

function datapath({ spec }: Bridge): string {
  return enumLabel(bridgeDatapathToJSON(spec?.datapath ?? 0), 'BRIDGE_DATAPATH_')
}

const bondColumns: readonly Column<BridgeBond>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'DEVICES', cell: ({ links }) => links.join(',') },
  { title: 'MODE', cell: ({ mode }) => enumLabel(bondModeToJSON(mode), 'BOND_MODE_') },
  { title: 'LACP', cell: ({ lacp }) => enumLabel(lacpModeToJSON(lacp), 'LACP_MODE_') },
]

/** As they are given: "eth1", "eth3:100", "bond0". */
function portsOf({ spec }: Bridge): readonly string[] {
  const names = [...(spec?.ports ?? []), ...(spec?.bonds ?? []).map(({ name }) => name)]
  const vlans = spec?.accessVlans ?? {}
  return names.map((name) => (vlans[name] ? `${name}:${vlans[name]}` : name))
}
