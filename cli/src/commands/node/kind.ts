/** Table columns and details of nodes. */
import {
  type Node,
  type NodeReplication,
  type NodeResources,
  nodePhaseToJSON,
  type OffConfirmation,
  type Taint,
} from '@keelson/shared/api'
import { RACK_LABEL } from '@keelson/shared/model'
import {
  age,
  type Column,
  type Description,
  enumLabel,
  size,
  timeAndAge,
  timestamp,
  toneOf,
  yesNo,
} from '../../output/index.ts'
import {
  describeConditions,
  identityFields,
  type Kind,
  lifeFields,
  metaColumns,
} from '../../resource/index.ts'
import { powerFields } from './power-fields.ts'

const ZONE_LABEL = 'topology.kubernetes.io/zone'

/** A node's phase as text. */
export function nodePhase({ status }: Node): string {
  return enumLabel(nodePhaseToJSON(status?.phase ?? 0), 'NODE_PHASE_')
}

/** The display format of nodes; unreported values are shown as unknown, not as 0. */
export const nodeKind: Kind<Node> = {
  singular: 'node',
  plural: 'nodes',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'PHASE', cell: nodePhase, tone: toneOf },
    {
      title: 'SCHEDULABLE',
      cell: schedulable,
      tone: (text) => (text === 'yes' ? 'plain' : 'warning'),
    },
    { title: 'RACK', cell: ({ meta }) => meta?.labels[RACK_LABEL] ?? '' },
    { title: 'ZONE', cell: ({ meta }) => meta?.labels[ZONE_LABEL] ?? '', wide: true },
    { title: 'CPUS', cell: ({ status }) => cpus(status?.capacity), right: true },
    { title: 'MEMORY', cell: ({ status }) => known(status?.capacity?.memoryBytes), right: true },
    { title: 'STORAGE', cell: ({ status }) => known(status?.capacity?.storageBytes), right: true },
    { title: 'SEEN', cell: ({ status }) => age(status?.lastSeenAt, nowMs) },
    { title: 'AGENT', cell: ({ status }) => status?.agentVersion ?? '', wide: true },
    { title: 'ADDRESS', cell: ({ status }) => status?.address ?? '', wide: true },
    { title: 'OS', cell: ({ status }) => status?.os ?? '', wide: true },
    ...metaColumns<Node>(nowMs),
  ],
  describe(node, to, nowMs) {
    const { meta, spec, status } = node
    const phase = nodePhase(node)
    const behind = status && status.appliedGeneration < status.desiredGeneration
    to.fields([
      ...identityFields(meta),
      ['Phase', phase, toneOf(phase)],
      ['Last seen', timeAndAge(status?.lastSeenAt, nowMs)],
      ['Offline since', timeAndAge(status?.offlineSince, nowMs), 'warning'],
      ['Confirmed off', wordOf(status?.confirmedOff, nowMs), 'warning'],
      ...powerFields(status?.power),
      ['Role', spec?.witness ? 'witness' : ''],
      ['VMs to move back', String(status?.displacedVmUids.length || '')],
      ['Schedulable', yesNo(spec?.schedulable), spec?.schedulable ? 'plain' : 'warning'],
      [
        'Maintenance until',
        status?.maintenanceUntil ? timestamp(status.maintenanceUntil) : '',
        'warning',
      ],
      ['Taints', (spec?.taints ?? []).map(taintOf).join(', '), 'warning'],
      ['Hardware profile', spec?.profile ?? ''],
      ['Simulated', status?.simulated ? 'yes: no real hardware' : '', 'warning'],
      ['Operating system', status?.os ?? ''],
      ['Agent', status?.agentVersion ?? ''],
      ['Address', status?.address ?? ''],
      ['Boot', status?.bootId ?? ''],
      [
        'Desired state',
        status ? `generation ${status.desiredGeneration}, applied ${status.appliedGeneration}` : '',
        behind ? 'warning' : 'plain',
      ],
      ['Hypervisor', status?.hypervisor?.accelerator.replace('qemu', 'emulation') ?? ''],
      ['Hypervisor problem', status?.hypervisor?.problem ?? '', 'warning'],
      ['Capabilities', status?.capabilities.join(', ') ?? ''],
      ...lifeFields(meta, nowMs),
    ])

    const podUse = status?.podUse && { ...status.podUse, storageBytes: 0n }
    const rows = [
      { name: 'capacity', resources: status?.capacity },
      { name: 'allocatable', resources: status?.allocatable },
      { name: 'used by pods', resources: podUse },
    ].filter(({ resources }) => resources !== undefined)

    to.section('Resources:', (inner) => inner.table(resourceColumns, rows))
    describeReplication(to, status?.replication)
    describeConditions(to, status?.conditions ?? [], nowMs)
  },
}

/** The actor, time and reason of the confirmation that the node is off. */
function wordOf(off: OffConfirmation | undefined, nowMs: number): string {
  if (off === undefined) return ''

  const { actor, confirmedAt, reason } = off
  return [`by ${actor}`, timeAndAge(confirmedAt, nowMs), reason].filter(Boolean).join(', ')
}

/** The node's replication capabilities and limitations. */
function describeReplication(to: Description, replication: NodeReplication | undefined): void {
  if (replication === undefined) return

  const { address, limits, maximumReplicas, moduleVersion, quorum, toolsVersion } = replication
  to.section('Replication:', (inner) => {
    inner.fields([
      ['DRBD', `${moduleVersion}, tools ${toolsVersion}`],
      ['Address', address],
      ['Replicas', `at most ${maximumReplicas} per volume`],
      ['Quorum', quorum ? 'yes' : 'no', quorum ? 'plain' : 'warning'],
    ])
    for (const limit of limits) inner.line(limit, 'warning')
  })
}

/** Whether new work may come: "tainted" if only some may. */
function schedulable({ spec, status }: Node): string {
  if (status?.maintenanceUntil) return 'maintenance'
  if (spec?.witness && spec.schedulable) return 'witness'
  return spec?.schedulable && spec.taints.length > 0 ? 'tainted' : yesNo(spec?.schedulable)
}

/** "key=value:Effect". */
function taintOf({ effect, key, value }: Taint): string {
  return `${key}${value === '' ? '' : `=${value}`}:${effect}`
}

const resourceColumns: readonly Column<{
  readonly name: string
  readonly resources: NodeResources | undefined
}>[] = [
  { title: 'WHAT', cell: ({ name }) => name },
  { title: 'CPUS', cell: ({ resources }) => cpus(resources), right: true },
  { title: 'MEMORY', cell: ({ resources }) => known(resources?.memoryBytes), right: true },
  { title: 'STORAGE', cell: ({ resources }) => known(resources?.storageBytes), right: true },
]

function cpus(resources: NodeResources | undefined): string {
  if (!resources || resources.cpuMillis === 0n) return ''
  return String(Number(resources.cpuMillis) / 1_000)
}

function known(bytes: bigint | undefined): string {
  return bytes ? size(bytes) : ''
}
