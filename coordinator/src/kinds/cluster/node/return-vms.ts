/** Live-migrates VMs back to a node after maintenance mode, one at a time. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Node, VirtualMachine } from '@keelson/shared/model'
import {
  createDraft,
  createSelection,
  type Draft,
  dataReplicas,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findNode } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { migrateVm } from '../../vms/vm/migration.ts'
import { withDisplacedVms } from './maintenance-mode.ts'

/** Whether the node is back in service after maintenance, and has VMs that are to migrate back. */
function awaitsVms({ spec, status }: Node): boolean {
  return status.displacedVmUids !== undefined && spec.schedulable && status.phase === 'Online'
}

const selectAwaitingNodes = createSelection(awaitsVms)

/** Nodes that are back in service and still lack some of their VMs. */
export function nodesAwaitingVms(state: StateView): readonly string[] {
  return selectAwaitingNodes(state.nodes).map(({ meta }) => meta.name)
}

/**
 * Live-migrates one of the VMs that left the node for maintenance back to it, unless a migration to
 * the node is already running. Each VM gets a single attempt, and is never restarted to move it.
 */
export function decideReturnVms(
  state: StateView,
  { node: name, stamp }: CommandOf<'ReturnVms'>,
): Decision {
  const node = findNode(state, name)
  const draft = createDraft(state, stamp)
  const vms = [...state.virtualMachines.values()]
  if (!awaitsVms(node) || vms.some(({ status }) => status.targetNode === name)) {
    return draft.decision({ name })
  }

  const displacedUids = new Set(node.status.displacedVmUids)
  const displacedVms = vms.filter(
    ({ meta, status }) =>
      displacedUids.has(meta.uid) &&
      (status.targetNode || status.node) !== name &&
      ['Running', 'Migrating'].includes(status.phase),
  )

  const next = displacedVms.find((vm) => canReturnNow(state, vm, name))
  if (next) returnVm(draft, next, name)

  // Keep only the VMs that still await their turn. This drops the VM that was just tried, and those
  // that are already back, stopped or deleted.
  const remainingUids = displacedVms.filter((vm) => vm !== next).map(({ meta }) => meta.uid)
  if (remainingUids.length < displacedUids.size) {
    draft.put('node', name, withDisplacedVms(node, remainingUids))
  }

  return draft.decision({ name })
}

/**
 * Whether a VM can migrate back to `node` now: the VM is running, its current node is not being
 * drained, and its replicas on `node` have finished resyncing.
 */
function canReturnNow(state: StateView, { status }: VirtualMachine, node: string): boolean {
  if (status.phase !== 'Running' || state.runningOperation('NodeDrain', `node/${status.node}`)) {
    return false
  }

  return status.disks
    .flatMap(({ volume }) => state.volumes.get(volume)?.status.replicas ?? [])
    .every((replica) => replica.node !== node || replica.phase === 'Ready')
}

/**
 * Starts migrating the VM back after maintenance. A refusal becomes a warning event, not an error.
 */
function returnVm(draft: Draft, vm: VirtualMachine, toNode: string): void {
  const { name } = vm.meta
  try {
    requireDisksStayLocal(draft.state, vm, toNode)
    migrateVm(draft, { name, toNode, stamp: draft.stamp, movesNoReplicas: true })
  } catch (error) {
    if (!(error instanceof KeelsonError) || error.code === 'INTERNAL') throw error

    draft.event('Warning', 'VmNotReturned', `node/${toNode}`, `vm/${name}: ${error.message}`)
  }
}

/**
 * Throws FAILED_PRECONDITION if a disk has a replica on the VM's current node but none on `toNode`.
 * After the migration, the VM would access that disk over the network and depend on both nodes.
 */
function requireDisksStayLocal(
  state: StateView,
  { meta, status }: VirtualMachine,
  toNode: string,
): void {
  for (const { volume } of status.disks) {
    const record = state.volumes.get(volume)
    const nodes = record ? dataReplicas(record).map(({ node }) => node) : []
    if (!nodes.includes(status.node) || nodes.includes(toNode)) continue

    const flag = nodes.length === 1 ? ' --with-local-disks' : ''
    refusePrecondition(
      `volume "${volume}" has a replica on ${status.node} but none on ${toNode}; to move the VM: keelson vm migrate ${meta.name} --to ${toNode}${flag}`,
    )
  }
}
