/** Formats a setup plan and its problems. */
import { type Column, describe, type Paint, size, type View } from '../../output/index.ts'
import { STATE_BACKUP_DIRECTORY } from '../control-plane/index.ts'
import { type Check, problemLines } from '../host/index.ts'
import { LINBIT } from './drbd-source.ts'
import type { SetupPlan } from './plan.ts'
import { contentOf, type Planned } from './plan-server.ts'
import type { ClusterPlan, DrbdSource, Uplink } from './record.ts'

const DRBD_TEXTS: Readonly<Record<DrbdSource, string>> = {
  linbit: `9, from ${LINBIT.url} (key ${LINBIT.key})`,
  apt: "9, from drbd-dkms in the servers' APT sources",
  package: '9, from your package files',
  installed: '9, already installed',
  '8.4': '8.4, included in the kernel',
}

const COLUMNS: readonly Column<Planned>[] = [
  { title: 'NODE', cell: ({ name }) => name },
  {
    title: 'ADDRESS',
    cell: ({ plan }) => [...new Set([plan.address, plan.replicationAddress])].join(', '),
  },
  { title: 'ROLE', cell: ({ plan }) => plan.role },
  { title: 'KVM', cell: ({ survey }) => (survey.hasKvm ? 'yes' : 'no') },
  { title: 'SETUP', cell: stateOf },
  { title: 'POOL ON', cell: poolText },
]

function stateOf({ survey: { record } }: Planned): string {
  if (!record) return 'new'
  return record.isComplete ? 'done' : 'interrupted'
}

function poolText(server: Planned): string {
  const { plan, survey } = server
  const disks = plan.disks.map((path) => {
    const disk = survey.disks.find(({ paths }) => paths.includes(path))
    if (!disk) return `${path} (missing)`

    const content = contentOf(disk)
    const fate = content && !survey.record ? `DESTROYS ${content}` : content || 'blank'
    return `${disk.name} (${size(disk.sizeBytes)}, ${fate})`
  })

  return plan.adoptsPools ? 'existing' : disks.join(', ') || plan.poolDirectory
}

function uplinkText(uplink: Uplink): string {
  if (uplink.kind === 'bridge') {
    const ipv6 = uplink.ipv6 ? `, ${uplink.ipv6.range} routed by ${uplink.ipv6.gateway}` : ''
    return `bridge on ${uplink.interface}, gateway ${uplink.gateway}, addresses ${uplink.range}${ipv6}`
  }

  return uplink.kind === 'nat' ? "NAT through the servers' own addresses" : 'none'
}

const ENCRYPTION_TEXTS = {
  on: 'replication and overlay traffic, with WireGuard; on a dedicated network, --transit-encryption off saves CPU time',
  off: 'none for replication and overlay traffic; only the nodes may have access to their network',
} as const

function clusterFields(
  { dns, replicas, subnet, transitEncryption = 'off', uplink }: ClusterPlan,
  isNew: boolean,
): [string, string][] {
  return [
    ['Replicas', String(replicas)],
    ['VM network', `${subnet}, DNS ${dns.join(', ') || 'none'}`],
    ['Uplink', uplinkText(uplink)],
    ['Encryption', isNew ? ENCRYPTION_TEXTS[transitEncryption] : 'unchanged'],
    ['State backups', `hourly, in ${STATE_BACKUP_DIRECTORY} on each coordinator`],
  ]
}

/** The plan and its warnings, as the operator confirms them. */
export function describePlan(
  { cluster, drbd, previous, servers }: SetupPlan,
  problems: readonly Check[],
  paint: Paint,
): string {
  const to = describe(paint)
  to.table(COLUMNS, servers)
  to.fields([
    ['DRBD', drbd ? DRBD_TEXTS[drbd] : ''],
    ...(cluster ? clusterFields(cluster, !previous) : []),
  ])
  for (const line of problemLines(problems, 'warning')) to.line(`warning: ${line}`, 'warning')
  return to.text()
}

/** The result of a dry run. */
export function planView(plan: SetupPlan, problems: readonly Check[]): View {
  const { cluster, drbd } = plan
  const servers = plan.servers.map((server) => ({ ...server.plan, setup: stateOf(server) }))
  return {
    json: { servers, drbd, cluster, problems },
    names: servers.map(({ name }) => `node/${name}`),
    human: ({ paint }) => `${describePlan(plan, problems, paint)}Dry run: nothing was changed.\n`,
  }
}
