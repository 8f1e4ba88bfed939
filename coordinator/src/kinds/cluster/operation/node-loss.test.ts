/**
 * The fault matrix: every kind of operation × step × involved node × type of failure × cancel ×
 * leader change. `make operation-matrix` runs all of it. By default, faults strike at the first and
 * last step of each stage, and the leader changes in every other run.
 */

import { OPERATION_KINDS, type OperationKind } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { recordOfOperation, stageOfOperation } from '../../../operations/index.ts'
import { needsQuorum } from '../../../state/index.ts'
import {
  expectRecovered,
  keepsData,
  keepsDataAndNotifiesNodes,
} from '../../../testing/operations/checks.ts'
import {
  loadCluster,
  type ModelCluster,
  prepareCluster,
  runSteps,
  SCENARIOS,
  type Scenario,
  type StoredCluster,
} from '../../../testing/operations/index.ts'
import { OPERATION_TYPES } from './types.ts'

const IS_FULL = process.env.OPERATION_MATRIX === 'full'
const check = IS_FULL ? keepsDataAndNotifiesNodes : keepsData
const timeout = IS_FULL ? 3_600_000 : 600_000
const FATES = ['stays offline', 'returns soon', 'returns late', 'is deleted'] as const

/** The store between two steps of an operation. */
interface Checkpoint {
  readonly stored: StoredCluster
  readonly operation: string
  readonly stage: string
  readonly step: number
  readonly nodes: readonly string[]
}

interface Fault {
  readonly node: string
  readonly fate: (typeof FATES)[number]
  readonly cancels: boolean
  readonly changesLeader: boolean
}

async function checkpointsOf(kind: OperationKind, scenario: Scenario): Promise<Checkpoint[]> {
  const cluster = await prepareCluster(scenario)
  const { state } = cluster
  await runSteps(cluster, scenario.start)

  const operation = state.runningOperations().find((one) => one.kind === kind)!
  const { name } = operation.meta
  const points: Checkpoint[] = []
  const steps = cluster.steps()

  do {
    const waits = OPERATION_TYPES[kind].waitingFor(state, recordOfOperation(state, operation))
    const nodes = state.nodes
      .sortedIds()
      .filter(
        (node) =>
          state.nodeIndex.volumesOn(node).size > 0 || waits.some((one) => one.node === node),
      )

    points.push({
      stored: cluster.save(),
      operation: name,
      stage: stageOfOperation(state, operation)!,
      step: points.length,
      nodes,
    })
  } while (!steps.next().done && state.operations.get(name)!.phase === 'Running')

  expect(state.operations.get(name)!.phase).toMatch(/Succeeded|Running/)
  return points.filter(
    ({ stage, step }) =>
      IS_FULL || points[step - 1]?.stage !== stage || points[step + 1]?.stage !== stage,
  )
}

function* faultsAt({ nodes, step }: Checkpoint): Generator<Fault> {
  // A late return checks the state before it, too.
  for (const [index, node] of nodes.entries()) {
    for (const fate of FATES) {
      for (const cancels of [false, true]) {
        for (const changesLeader of IS_FULL
          ? [false, true]
          : [(index + step + Number(cancels)) % 2 === 0]) {
          if (IS_FULL || fate !== 'stays offline') yield { node, fate, cancels, changesLeader }
        }
      }
    }
  }
}

/** A node that may run a VM must be fenced first. A VM with its only replica there must go. */
function deleteNode({ attempt, run }: ModelCluster, node: string): void {
  if (!attempt('LoseNode', { node, acceptDataLoss: true })) return

  run('ConfirmNodeOff', node, { node, why: '' })

  const refusal = attempt('LoseNode', { node, acceptDataLoss: true })
  if (!refusal) return

  expect(refusal.message).toContain(`VM "web" uses volume "v", which is on node "${node}" only`)
  run('DeleteVirtualMachine', 'web', { name: 'web', force: true, keepVolumes: true })
  run('LoseNode', node, { node, acceptDataLoss: true })
}

async function runFault(
  { operation, stored }: Checkpoint,
  { cancels, changesLeader, fate, node }: Fault,
): Promise<void> {
  let cluster = loadCluster(stored, check)
  cluster.run('SetNodePhase', node, { node, phase: 'Offline', reason: 'no heartbeat' })

  const refusal = cancels && cluster.attempt('CancelOperation', { name: operation })
  if (refusal) expect(refusal.code).toBe('FAILED_PRECONDITION')

  cluster.settle()
  if (changesLeader) cluster = loadCluster(cluster.save(), check)

  const { state } = cluster

  const recover = (): void => {
    cluster.wait(60)

    // Two votes have no quorum, so only an administrator can tell that a writer has stopped.
    const needsFencing = [...state.volumes.values()].some(
      (volume) => volume.status.attachments?.[0]?.node === node && !needsQuorum(state, volume),
    )
    if (needsFencing && !cluster.attempt('ConfirmNodeOff', { node, why: '' })) cluster.settle()

    // A wait that has only just begun needs time to count as stalled.
    if (state.runningOperations().length > 0) cluster.wait(60)

    expectRecovered(state)
  }

  if (fate === 'is deleted') deleteNode(cluster, node)
  if (fate !== 'returns soon') recover()
  if (fate === 'is deleted') expect(state.nodes.has(node)).toBe(false)
  if (!fate.startsWith('returns')) return

  await cluster.script(`drbd ${node} ${state.nodes.get(node)!.status.replication!.quorum ? 9 : 8}`)
  cluster.settle()
  recover()

  const replicas = [...state.volumes.values()].flatMap(({ status }) => status.replicas)
  expect(replicas.filter(({ phase }) => phase !== 'Ready')).toEqual([])
}

describe.each(OPERATION_KINDS)('a %s operation', (kind) => {
  const named = SCENARIOS[kind].map(
    (one) => [one.variant ?? one.layout ?? 'two replicas', one] as const,
  )

  it.each(named)(
    'ends, or waits with a stated remedy, when any node is lost at any step (scenario: %s)',
    { timeout },
    async (_, scenario) => {
      const failures: string[] = []
      for (const point of await checkpointsOf(kind, scenario)) {
        for (const fault of faultsAt(point)) {
          await runFault(point, fault).catch((error: Error) => {
            failures.push(
              `step ${point.step} (${point.stage}), ${JSON.stringify(fault)}: ${error.message}`,
            )
          })
        }
      }

      expect(failures).toEqual([])
    },
  )

  it('is covered by a node-loss test scenario in every non-final stage of its state machine', async () => {
    const { stages } = OPERATION_TYPES[kind]
    const reached: string[] = []

    // Drains and rebalances share one state machine.
    for (const other of OPERATION_KINDS.filter((one) => OPERATION_TYPES[one].stages === stages)) {
      for (const scenario of SCENARIOS[other]) {
        reached.push(...(await checkpointsOf(other, scenario)).map(({ stage }) => stage))
      }
    }

    const active = Object.keys(stages).filter((stage) => Object.keys(stages[stage]!).length > 0)
    expect(new Set(reached)).toEqual(new Set(active))
  })
})
