/** Formats a volume's details, replicas and DRBD connections. */

import type { ReplicaMove } from '@keelson/shared/api'
import {
  ConditionStatus,
  type Replica,
  type Resync,
  type Volume,
  type VolumeVerification,
} from '@keelson/shared/api'
import { isLinked } from '@keelson/shared/model'
import {
  type Column,
  count,
  type Description,
  distinct,
  exactSize,
  type Field,
  size,
  type Tone,
  timeAndAge,
  timestamp,
  toneOf,
  until,
} from '../../output/index.ts'
import { describeConditions, identityFields, lifeFields } from '../../resource/index.ts'
import { listReplicaLinks, type ReplicaLink } from './links.ts'
import {
  formatVolumeSource,
  hasCurrentStatus,
  isReplicated,
  mayLackWrites,
  readyReplicaRatio,
  replicaPhase,
  replicaRole,
  replicasOf,
  volumePhase,
} from './replicas.ts'
import { describeSafety, isAlone, soleCopiesOf } from './safety.ts'

/** Describes a volume; `resyncs` are its copies under way, as far as they are known. */
export function describeVolume(
  volume: Volume,
  to: Description,
  nowMs: number,
  resyncs: readonly Resync[] = [],
): void {
  const { meta, spec, status } = volume
  const phase = volumePhase(volume)
  const source = formatVolumeSource(volume)
  const growing = status && spec && status.actualSizeBytes < spec.sizeBytes
  to.fields([
    ...identityFields(meta),
    ['Phase', phase, toneOf(phase)],
    ['Size', exactSize(spec?.sizeBytes)],
    ['Size reached', growing ? exactSize(status.actualSizeBytes) : '', 'warning'],
    ['File system', status?.filesystem ?? ''],
    ['Replicas', `${readyReplicaRatio(volume)} ready`],
    ['Class', spec?.storageClass ?? ''],
    ['Pool', spec?.pool ?? ''],
    ['Only on nodes', spec?.nodes.join(', ') ?? ''],
    ['Copy of', source && spec?.image === undefined ? `snapshot/${source}` : source],
    ...replicationFields(volume, nowMs),
    ...(spec?.deletionProtection ? [['Protection', 'deletion is refused'] as const] : []),
    ...(spec?.encrypted ? [['Encryption', 'required'] as const] : []),
    ...lifeFields(meta, nowMs),
  ])
  describeConditions(to, status?.conditions ?? [], nowMs)
  describeSafety(volume, to, nowMs)
  describeReplicas(volume, to, resyncs)
}

/** Replicas as a table and, where they are replicated, the connections between them. */
export function describeReplicas(
  volume: Volume,
  to: Description,
  resyncs: readonly Resync[] = [],
): void {
  const replicas = replicasOf(volume)
  const replicated = replicas.some(isReplicated)
  to.section('Replicas:', (inner) => {
    inner.table(replicated ? replicatedColumns(volume) : plainColumns(volume), replicas)

    if (replicated) {
      for (const replica of replicas) {
        if (replica.message !== '') inner.line(`${replica.node}: ${replica.message}`, 'warning')
      }
    }
  })

  const links = listReplicaLinks(volume, resyncs)
  to.section('Connections:', (inner) => drawLinks(links, inner))

  const isKnown = volume.status?.conditions.some(
    ({ type, status }) => type === 'SplitBrain' && status === ConditionStatus.CONDITION_STATUS_TRUE,
  )
  if (!isKnown || volume.status?.discardingNode) return

  for (const { from, to: peer } of links.filter(({ apart }) => apart)) {
    to.section(
      `Split brain between ${from} and ${peer}: each has changes the other lacks.`,
      (inner) => {
        inner.line('Discard the changes of one replica. To preview the result:')

        for (const node of discardable(volume, [from, peer])) {
          inner.line(`  keelson volume resolve ${volume.meta?.name} --discard ${node} --dry-run`)
        }
      },
    )
  }
}

function drawLinks(links: readonly ReplicaLink[], to: Description): void {
  const width = Math.max(0, ...links.flatMap(({ from, to }) => [from.length, to.length]))
  for (const { from, to: peer, line, text, tone } of links) {
    to.line(`${from.padEnd(width)} ${line} ${peer.padEnd(width)}  ${text}`, tone)
  }
}

/**
 * The sides whose changes the coordinator would discard: those that are neither attached nor
 * connected to the attached node. A sole copy has acknowledged writes, so it is suggested only if
 * the other side is in use.
 */
function discardable(volume: Volume, nodes: readonly string[]): readonly string[] {
  const attached = volume.status?.attachments.map(({ node }) => node) ?? []
  const isInUse = ({ node, replication }: Replica): boolean =>
    attached.includes(node) ||
    !!replication?.peers.some((peer) => isLinked(peer) && attached.includes(peer.node))

  const inUse = replicasOf(volume).filter(isInUse)
  const unused = nodes.filter((node) => !inUse.some((replica) => replica.node === node))
  const soleCopies = soleCopiesOf(volume).filter(({ remote }) => !remote)
  const withoutGrant = unused.filter((node) => !soleCopies.some((copy) => copy.node === node))
  return withoutGrant.length > 0 ? withoutGrant : unused
}

/** What is under way or out of the ordinary, and where the volume is used. */
function replicationFields(volume: Volume, nowMs: number): Field[] {
  const { status } = volume
  if (status === undefined) return []

  const { attachments, move, replicas, rollback, verification } = status
  const heard = replicas.filter(hasCurrentStatus)
  const suspended = heard.filter(({ replication }) => replication?.suspended.length)
  const attached = attachments.map(({ node, expiresAt }) =>
    expiresAt ? `${node} (ends ${until(expiresAt, nowMs)})` : node,
  )

  return [
    ['Attached to', attached.join(', ')],
    ['Device', replicas.some(isReplicated) ? distinct(replicas.map((one) => one.devicePath)) : ''],
    quorumField(volume, heard),
    [
      'Writes suspended',
      suspended
        .map((one) => `on ${one.node} (${one.replication?.suspended.join(', ')})`)
        .join(', '),
      'bad',
    ],
    ['Moving', move ? moveText(move) : '', 'warning'],
    [
      'Rolling back to',
      rollback ? `snapshot/${rollback.snapshot} (${rollback.operation})` : '',
      'warning',
    ],
    ['Discarding', status.discardingNode && `the changes of ${status.discardingNode}`, 'warning'],
    ['Copying', status.resyncPaused ? 'paused by an administrator' : '', 'warning'],
    ['Resync priority', status.resyncPriority === 0 ? '' : count(status.resyncPriority)],
    ['Compared', verification ? comparison(verification, nowMs) : ''],
  ]
}

/** Empty where DRBD knows no quorum. */
function quorumField(volume: Volume, heard: readonly Replica[]): Field {
  // DRBD gives quorum to stale replicas too, but the coordinator promotes none of them.
  const soleCopies = soleCopiesOf(volume)
  const offline = soleCopies.find(
    ({ node, remote }) => !remote && heard.every((one) => one.node !== node),
  )
  if (offline && heard.some((replica) => mayLackWrites(volume, replica))) {
    return ['Quorum', `waiting for ${offline.node}: the other replicas may lack writes`, 'bad']
  }

  const aloneNode = soleCopies.find(isAlone)?.node
  if (aloneNode) return ['Quorum', `not required on ${aloneNode}`, 'warning']

  const told = heard.filter(({ replication }) => replication?.quorum !== undefined)
  const without = told.filter(({ replication }) => replication?.quorum === false)
  if (without.length === 0) return ['Quorum', told.length === 0 ? '' : 'yes']
  return ['Quorum', `none on ${without.map(({ node }) => node).join(', ')}`, 'bad']
}

function comparison(
  { comparedNodes, finishedAt, operation, outOfSyncBytes }: VolumeVerification,
  nowMs: number,
): string {
  if (finishedAt === undefined) {
    const done = comparedNodes.length === 0 ? '' : `, done on ${comparedNodes.join(', ')}`
    return `in progress (${operation})${done}`
  }

  const found = outOfSyncBytes === 0n ? 'all equal' : `${size(outOfSyncBytes)} differ`
  return `${found}, ${timeAndAge(finishedAt, nowMs)}`
}

const plainColumns = (volume: Volume): readonly Column<Replica>[] => [
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'POOL', cell: ({ pool }) => pool },
  { title: 'ROLE', cell: replicaRole },
  { title: 'PHASE', cell: (replica) => replicaPhase(volume, replica), tone: toneOf },
  { title: 'SIZE', cell: ({ sizeBytes }) => sizeOnceKnown(sizeBytes), right: true },
  { title: 'ALLOCATED', cell: ({ allocatedBytes }) => size(allocatedBytes), right: true },
  { title: 'DEVICE', cell: deviceOf },
  { title: 'REPORTED', cell: ({ reportedAt }) => timestamp(reportedAt), wide: true },
  { title: 'MESSAGE', cell: ({ message }) => message },
]

/** The device's path is the same everywhere and stands above; messages are long and stand below. */
const replicatedColumns = (volume: Volume): readonly Column<Replica>[] => [
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'POOL', cell: ({ pool }) => pool },
  { title: 'ROLE', cell: roles },
  { title: 'PHASE', cell: (replica) => replicaPhase(volume, replica), tone: toneOf },
  { title: 'DISK', cell: diskOf, tone: toneOfDisk },
  { title: 'ALLOCATED', cell: ({ allocatedBytes }) => sizeOnceKnown(allocatedBytes), right: true },
  { title: 'ID', cell: ({ drbdNodeId }) => count(drbdNodeId), right: true },
  { title: 'MINOR', cell: ({ drbdMinor }) => count(drbdMinor), right: true },
  { title: 'PORT', cell: ({ drbdPort }) => count(drbdPort), right: true },
  { title: 'DEVICE', cell: deviceOf, wide: true },
  { title: 'REPORTED', cell: ({ reportedAt }) => timestamp(reportedAt), wide: true },
]

/** "Diskful/Primary": what it is for, and what it does at present. */
function roles(replica: Replica): string {
  const present = hasCurrentStatus(replica) && replica.replication?.role
  return [replicaRole(replica), present].filter(Boolean).join('/')
}

function diskOf(replica: Replica): string {
  const disk = replica.replication?.disk ?? ''
  return hasCurrentStatus(replica) || disk === '' ? disk : `was:${disk}`
}

function toneOfDisk(disk: string): Tone {
  if (disk === 'UpToDate') return 'good'
  return disk === '-' || disk === 'Diskless' ? 'plain' : disk === 'Failed' ? 'bad' : 'warning'
}

/** The stable path, and what the kernel calls it at present. */
function deviceOf({ devicePath, kernelDevice }: Replica): string {
  return kernelDevice === '' ? devicePath : `${devicePath} (${kernelDevice})`
}

/** A replica that does not exist yet has no size, rather than a size of 0. */
function sizeOnceKnown(sizeBytes: bigint): string {
  return sizeBytes === 0n ? '' : size(sizeBytes)
}

function moveText({ fromNode, offline, operation, toNode }: ReplicaMove): string {
  if (fromNode === '') return `missing snapshots to a replica (${operation})`
  if (toNode === '') return `snapshots off ${fromNode} (${operation})`
  return `${fromNode} → ${toNode}${offline ? ', offline' : ''} (${operation})`
}
