import { type Operation, subjectName } from '@keelson/shared/model'
import {
  externalStep,
  keepWaiting,
  type NodeLoss,
  type OperationType,
  type Reaction,
  recordProgress,
  type StepResult,
  waitsOfChild,
} from '../../../operations/index.ts'
import type { Draft, VmRecord } from '../../../state/index.ts'
import { failoverDelayMs } from './failover-delay.ts'
import {
  advanceDiskMoves,
  currentDiskMove,
  pendingDiskMoves,
  whyDiskMoveFailed,
} from './local-disks.ts'
import { liveMigrationTarget } from './migratability.ts'
import { withoutTarget } from './migration.ts'
import { withDerivedStatus } from './place.ts'

/** A migration between nodes. It ends on its engine's reports, or when either node is lost. */
export const vmMigration: OperationType<VmRecord, 'MovingDisks' | 'Migrating' | 'Arrived'> = {
  kind: 'VirtualMachineMove',
  find: (draft, operation) => draft.get('virtualMachine', subjectName(operation)),
  put: (draft, vm) => draft.put('virtualMachine', vm.meta.name, vm),
  stageOf({ diskMoves, status }) {
    if (status.targetNode === '') return 'Arrived'
    return diskMoves ? 'MovingDisks' : 'Migrating'
  },
  // The agent's message starts with the percentage of guest memory that has been copied.
  percentOf: ({ status }) => Number(/^(\d+) % of /.exec(status.engine?.message ?? '')?.[1] ?? 0),
  stages: {
    MovingDisks: {
      Failed: failIfDiskMoveFailed,
      Migrating: endDiskMoves,
      Succeeded: externalStep,
      Cancelled: cancel,
    },
    Migrating: {
      Succeeded: externalStep,
      Failed: externalStep,
      Cancelled: cancel,
    },
    Arrived: {},
  },
  claims: ({ meta, status }) => [
    {
      subject: `vm/${meta.name}`,
      activity: 'migrating',
      description: `it is migrating from ${status.node} to ${status.targetNode}`,
    },
  ],
  waitingFor: (state, vm) => [
    ...(vm.diskMoves ? waitsOfChild(currentDiskMove(state, vm)) : []),
    ...[vm.status.targetNode, vm.status.node].map((node) => ({
      reason: `the VM to arrive on ${vm.status.targetNode}`,
      node,
    })),
  ],
  advance(draft, vm, operation) {
    if (vm.diskMoves) advanceDiskMoves(draft, vm, operation)
  },
  onNodeLost: { MovingDisks: onNodeLost, Migrating: onNodeLost, Arrived: keepWaiting },
  // The migration must not delay a failover.
  nodeTimeoutMs: (vm, _node, state) => failoverDelayMs(state, vm),
  blocksWorkload: true,
}

function withoutMigration({ stamp, state }: Draft, vm: VmRecord): VmRecord {
  return withDerivedStatus(state, withoutTarget(vm), stamp.now)
}

/** Returns the step's result: a tuple with the VM to store, which stays on its source node. */
function cancel(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  return [withoutMigration(draft, vm)]
}

/**
 * Fails the migration if the lost node is its source or target. This cannot start a second guest,
 * because any failover that follows has its own fencing checks.
 */
function onNodeLost(draft: Draft, vm: VmRecord, { message, node }: NodeLoss): Reaction<VmRecord> {
  if (node !== vm.status.node && node !== vm.status.targetNode) {
    return { action: 'continue', record: vm }
  }

  return { action: 'fail', record: withoutMigration(draft, vm), message }
}

/** Returns [VM to store, final message] if a disk could not move; otherwise undefined. */
function failIfDiskMoveFailed(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  const failure = whyDiskMoveFailed(draft.state, vm)
  return failure === undefined ? undefined : [withoutMigration(draft, vm), failure]
}

/**
 * Advances from moving the disks to migrating the guest, by clearing `diskMoves` once all
 * disks are on the target node. Returns [VM to store], or undefined to keep waiting.
 */
function endDiskMoves(draft: Draft, vm: VmRecord, { meta }: Operation): StepResult<VmRecord> {
  const { state } = draft
  if (pendingDiskMoves(state, vm).length > 0) return undefined

  const { diskMoves, ...vmWithDisksMoved } = vm
  // If live migration has become impossible, continuing would restart the guest on the target.
  // Record an error instead, which fails the operation on its next pass.
  if (!diskMoves?.allowsRestart && liveMigrationTarget(state, vmWithDisksMoved) === undefined) {
    return [{ ...vm, diskMoves: { ...diskMoves!, error: 'it can no longer be migrated live' } }]
  }

  // The last disk has a replica on the target already, but its operation has yet to finish.
  if (currentDiskMove(state, vm)) return undefined

  recordProgress(draft, meta.name, {
    message: `migrating from ${vm.status.node} to ${vm.status.targetNode}`,
  })

  return [vmWithDisksMoved]
}
