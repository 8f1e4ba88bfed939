/** Defines the table columns and detail view of storage pools. */
import {
  ConditionStatus,
  type StoragePool,
  StoragePoolKind,
  storagePoolKindToJSON,
  storagePoolPhaseToJSON,
} from '@keelson/shared/api'
import { describeUnlocking, HAS_SPACE, POOL_LOCKED } from '@keelson/shared/model'
import {
  count,
  enumLabel,
  exactSize,
  size,
  type Tone,
  toneOf,
  upperCaseEnumLabel,
  yesNo,
} from '../../output/index.ts'
import {
  describeConditions,
  identityFields,
  type Kind,
  lifeFields,
  metaColumns,
} from '../../resource/index.ts'

/** The kinds as they are written on the command line. */
export const POOL_KINDS = ['LVM', 'LVM_THIN', 'ZFS', 'ZFS_THIN', 'FILE', 'FILE_THIN'] as const

/** A kind's value in the API. */
export function poolKindValue(kind: (typeof POOL_KINDS)[number]): StoragePoolKind {
  return StoragePoolKind[`STORAGE_POOL_KIND_${kind}`]
}

/** A kind as it is written on the command line. */
export function poolKindName(kind: StoragePoolKind): string {
  return upperCaseEnumLabel(storagePoolKindToJSON(kind), 'STORAGE_POOL_KIND_')
}

/** A pool's phase as a word. */
export function poolPhase(pool: StoragePool): string {
  if (lockOf(pool)) return 'Locked'

  const phase = enumLabel(storagePoolPhaseToJSON(pool.status?.phase ?? 0), 'STORAGE_POOL_PHASE_')
  return phase === 'Ready' && pool.status?.nodeOffline ? 'Offline' : phase
}

/** The display format of pools; unreported values are shown as unknown, not as 0. */
export const poolKind: Kind<StoragePool> = {
  singular: 'pool',
  plural: 'pools',
  id: ({ meta, spec }) => `${spec?.node ?? ''}/${meta?.name ?? ''}`,
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'NODE', cell: ({ spec }) => spec?.node ?? '' },
    { title: 'KIND', cell: ({ spec }) => poolKindName(spec?.kind ?? 0) },
    { title: 'PHASE', cell: phaseCell, tone: phaseTone },
    { title: 'TOTAL', cell: (pool) => reported(pool, pool.status?.totalBytes), right: true },
    { title: 'FREE', cell: (pool) => reported(pool, pool.status?.freeBytes), right: true },
    { title: 'PROMISED', cell: ({ status }) => size(status?.promisedBytes), right: true },
    { title: 'REPLICAS', cell: ({ status }) => count(status?.replicaCount), right: true },
    { title: 'PATH', cell: ({ spec }) => spec?.path ?? '' },
    { title: 'USED', cell: (pool) => percent(usedOf(pool)), right: true, wide: true },
    { title: 'METADATA', cell: (pool) => percent(metadataOf(pool)), right: true, wide: true },
    { title: 'OVERCOMMIT', cell: ({ spec }) => overcommit(spec?.overcommitPercent), wide: true },
    {
      title: 'REFLINK',
      cell: (pool) => (isReported(pool) ? yesNo(pool.status?.reflink) : ''),
      wide: true,
    },
    { title: 'ENCRYPTED', cell: ({ spec }) => yesNo(spec?.encryption !== undefined), wide: true },
    ...metaColumns<StoragePool>(nowMs),
  ],
  describe(pool, to, nowMs) {
    const { meta, spec, status } = pool
    const phase = poolPhase(pool)
    const known = isReported(pool) ? status : undefined
    to.fields([
      ...identityFields(meta),
      ['Node', spec?.node ?? ''],
      ['Kind', poolKindName(spec?.kind ?? 0)],
      ['Path', spec?.path ?? ''],
      ['Overcommit', overcommit(spec?.overcommitPercent)],
      ['Phase', phase, toneOf(phase)],
      ['State', closedOf(pool), 'warning'],
      ['Disks', spec?.disks.join(', ') ?? ''],
      ['Disk wear', status?.wearPercent === undefined ? '' : `${status.wearPercent}%`],
      ['Encryption', spec?.encryption ? `LUKS2, ${describeUnlocking(spec.encryption)}` : ''],
      ['Total', exactSize(known?.totalBytes)],
      ['Free', exactSize(known?.freeBytes)],
      ['Used', useOf(usedOf(pool)), toneOfUse(usedOf(pool))],
      ['Metadata used', useOf(metadataOf(pool)), toneOfUse(metadataOf(pool))],
      ['Promised', exactSize(status?.promisedBytes)],
      ['Replicas', count(status?.replicaCount)],
      ['Sector size', status?.sectorBytes ? `${status.sectorBytes} bytes` : ''],
      ['Snapshots are', snapshotsAre(known?.reflink)],
      ['Foreign files', status?.foreignFiles.join(', ') ?? '', 'warning'],
      ...lifeFields(meta, nowMs),
    ])
    describeConditions(to, status?.conditions ?? [], nowMs)
  },
}

/** Problems that need attention: a closed, locked or nearly full pool, or an unsaved key. */
export function poolProblems(pool: StoragePool): string[] {
  const space = pool.status?.conditions.find(({ type }) => type === HAS_SPACE)
  const isShort = space?.status === ConditionStatus.CONDITION_STATUS_FALSE
  const problems = [closedOf(pool), isShort ? space.message : '', lockOf(pool), keyReminder(pool)]
  return problems.filter(Boolean).map((problem) => `pool/${poolKind.id(pool)}: ${problem}`)
}

/** Why an encrypted pool is locked; empty for any other pool. */
function lockOf({ status }: StoragePool): string {
  return status?.conditions.find(({ reason }) => reason === POOL_LOCKED)?.message ?? ''
}

function keyReminder(pool: StoragePool): string {
  const isUnsaved = pool.spec?.encryption && !pool.status?.recoveryKeyShownAt
  if (!isUnsaved || poolPhase(pool) !== 'Ready') return ''
  return `save its recovery key: keelson pool recovery-key show ${poolKind.id(pool)}`
}

/** Why nothing new is placed in a pool, and the command that opens it; empty for an open one. */
function closedOf({ status }: StoragePool): string {
  return status?.closed ?? ''
}

/** Without a space, for scripts that split columns. */
const CLOSED = ',closed'

function phaseCell(pool: StoragePool): string {
  return `${poolPhase(pool)}${pool.spec?.cordoned ? CLOSED : ''}`
}

function phaseTone(text: string): Tone {
  return text.endsWith(CLOSED) || text === 'Locked' ? 'warning' : toneOf(text)
}

function isReported({ status }: StoragePool): boolean {
  return status !== undefined && status.totalBytes !== 0n
}

function reported(pool: StoragePool, bytes: bigint | undefined): string {
  return isReported(pool) ? size(bytes) : ''
}

/** The used part of a capacity. */
interface Use {
  readonly usedBytes: bigint
  readonly totalBytes: bigint
}

function usedOf(pool: StoragePool): Use | undefined {
  if (!isReported(pool) || !pool.status) return undefined

  const { totalBytes, freeBytes } = pool.status
  return { totalBytes, usedBytes: totalBytes - freeBytes }
}

/** Only pools with a separate metadata area can run out of metadata space. */
function metadataOf({ status }: StoragePool): Use | undefined {
  if (!status?.metadataTotalBytes) return undefined

  const { metadataTotalBytes: totalBytes, metadataFreeBytes } = status
  return { totalBytes, usedBytes: totalBytes - metadataFreeBytes }
}

function shareOf({ totalBytes, usedBytes }: Use): number {
  return (Number(usedBytes) / Number(totalBytes)) * 100
}

function percent(use: Use | undefined): string {
  return use ? `${shareOf(use).toFixed(1).replace(/\.0$/, '')}%` : ''
}

/** "40% (40GiB of 100GiB)". */
function useOf(use: Use | undefined): string {
  return use ? `${percent(use)} (${size(use.usedBytes)} of ${size(use.totalBytes)})` : ''
}

/** A full thin pool stops all of its volumes, so users need an early warning. */
function toneOfUse(use: Use | undefined): Tone {
  const share = use ? shareOf(use) : 0
  return share >= 95 ? 'bad' : share >= 80 ? 'warning' : 'plain'
}

function overcommit(percent: number | undefined): string {
  return percent ? `${percent / 100}x` : ''
}

function snapshotsAre(reflink: boolean | undefined): string {
  if (reflink === undefined) return ''
  return reflink ? 'reflinks (instant, sharing space)' : 'full copies (slow, taking space)'
}
