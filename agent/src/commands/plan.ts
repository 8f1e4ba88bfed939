/**
 * `keelson-agent plan`: a dry run that prints the agent's next steps and their reasons, from the
 * stored desired state and the disks.
 */
import { hostname } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import type { DesiredItem, DesiredState } from '@keelson/shared/model'
import { formatSize } from '@keelson/shared/model'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { openNodeStorage } from '../agent/index.ts'
import type { PlanOptions } from '../config/index.ts'
import { readLedgerFile } from '../ledger/index.ts'
import { openBridgeDriver } from '../networks/bridges/index.ts'
import { type PlannedItem, planItems } from '../reconcile/index.ts'
import {
  createPoolScanner,
  isStorageStep,
  planStorage,
  type Step,
  type StoragePlan,
  stepsOf,
  toPoolConfig,
} from '../storage/volumes/index.ts'

/** Prints the plan; changes nothing. Raises what reading the ledger raises. */
export async function runPlanCommand(
  options: PlanOptions,
  print: (text: string) => void,
): Promise<void> {
  const { dataDirectory, deviceDirectory } = options
  const reading = await readLedgerFile(join(dataDirectory, 'ledger.json'))
  if (reading.kind === 'Missing') {
    return print(`${dataDirectory} has no desired state: nothing would be touched\n`)
  }

  if (reading.kind === 'Damaged') {
    return print(`the ledger is damaged (${reading.problem}): nothing would be touched\n`)
  }

  const { desired } = reading
  const runner = createLocalRunner()
  const { driver, poolKinds } = await openNodeStorage({
    runner,
    clock: systemClock,
    dataDirectory,
    deviceDirectory,
  })

  const abilities = { poolKinds, replication: false }
  const survey = createPoolScanner({ driver, clock: systemClock, onLateScan: () => undefined })
  await survey.refresh(desired.pools.map((pool) => toPoolConfig(desired, pool)))

  const node = { sysroot: '/', servers: () => [], runner, clusterId: () => desired.clusterId }
  const context = { clock: systemClock, rng: systemRng, wake: () => undefined }
  const items = desired.items?.some(({ kind }) => kind === 'bridge')
    ? await planItems(openBridgeDriver(node, context), desired.items)
    : []

  print(formatPlan(desired, planStorage(desired, survey.view(), abilities), items))
}

/** A plan for a person. */
export function formatPlan(
  desired: DesiredState,
  planned: StoragePlan,
  items: readonly PlannedItem[] = [],
): string {
  const steps = [
    ...stepsOf(planned).map((step) => describe(desired, step)),
    ...items.flatMap(({ next, wanted }) =>
      'type' in next ? `${next.type.toLowerCase()} ${itemName(wanted)}` : [],
    ),
  ]

  const rows: string[][] = [
    ...planned.pools.map(({ item, observed }) => [
      `pool ${nameOf(desired, item)}`,
      observed.phase,
      observed.message,
    ]),
    ...planned.replicas.map(({ item, observed }) => [
      `volume ${nameOf(desired, item)}`,
      observed.phase,
      [observed.devicePath, observed.message].filter(Boolean).join(' '),
    ]),
    ...planned.snapshots.map(({ item, observed }) => [
      `snapshot ${nameOf(desired, item)}`,
      observed.phase,
      observed.message,
    ]),
    ...items.map(({ next, wanted }) => [
      itemName(wanted),
      ...('type' in next ? ['Pending', 'not as it should be'] : [next.phase, next.message]),
    ]),
  ]

  const orphans = planned.pools.flatMap(({ item, observed }) =>
    observed.orphans.map((orphan) => `  in pool ${nameOf(desired, item)}: ${orphan}`),
  )

  const { node, clusterId, generation } = desired
  return [
    `node ${node || hostname()}, cluster ${clusterId}, generation ${generation}`,
    '',
    ...table(rows),
    ...(orphans.length > 0 ? ['', 'not in the desired state, and left alone:', ...orphans] : []),
    '',
    steps.length === 0 ? 'nothing to do' : `${steps.length} step(s) to do, in this order:`,
    ...steps.map((step, index) => `  ${index + 1}. ${step}`),
    '',
  ].join('\n')
}

const VERBS: Readonly<Record<Step['type'], string>> = {
  PreparePool: 'prepare pool',
  RemovePool: 'remove pool',
  EnsureReplica: 'create, grow or attach volume',
  RemoveReplica: 'remove volume',
  CreateSnapshot: 'take snapshot',
  Receive: 'receive',
  RemoveSnapshot: 'remove snapshot',
  Reclaim: 'empty the trash of pool',
  EnsureResource: 'reconcile the DRBD device of volume',
  DemoteResource: 'demote the DRBD device of volume',
  RemoveResource: 'take down the replicated device of volume',
  MakeFilesystem: 'make a file system on volume',
}

function describe(desired: DesiredState, step: Step): string {
  const size = step.type === 'EnsureReplica' ? ` (${formatSize(step.volume.sizeBytes)})` : ''
  const name = nameOf(desired, step.item)
  const where = isStorageStep(step) ? ` in ${step.pool.path}` : ''
  return `${VERBS[step.type]} ${name}${size}${where}: ${step.reason}`
}

function itemName({ kind, spec, uid }: DesiredItem): string {
  return `${kind} ${'name' in spec ? spec.name : uid}`
}

function nameOf(desired: DesiredState, item: string): string {
  const uid = item.slice(item.indexOf('/') + 1)
  const named = [...desired.pools, ...desired.snapshots].find((each) => each.uid === uid)
  const replica = desired.replicas.find(({ volumeUid }) => volumeUid === uid)
  return named?.name ?? replica?.volume ?? uid
}

function table(rows: readonly string[][]): string[] {
  const widths = [0, 1].map((column) => Math.max(0, ...rows.map((row) => row[column]!.length)))
  return rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd(),
  )
}
