/** Explains why a VM has not reached its desired state. */
import type { Condition } from '@keelson/shared/model'
import type { StateView, VmRecord } from '../../../state/index.ts'
import {
  type ConvergenceCheck,
  type Divergence,
  OUTAGE_DELAY_MS,
  type Problem,
} from '../../common/convergence.ts'
import { whyVolumeUnavailable } from '../../common/volume-outage.ts'
import { isVmDown } from './outage.ts'
import { isActiveOnNode } from './phase.ts'
import { HELD } from './run-state.ts'
import { stopSecondsOf } from './stop-grace.ts'

const FAILED: Problem = {
  reason: 'MachineFailed',
  urgency: 'Now',
  one: 'VM {} has failed',
  many: '{} VMs have failed',
  isOutage: true,
}

const NOT_READY: Problem = {
  reason: 'MachineNotReady',
  urgency: 'Now',
  one: 'VM {} should be running, but is not ready',
  many: '{} VMs should be running, but are not ready',
  isOutage: true,
}

const NOT_STOPPED: Problem = {
  reason: 'MachineNotStopped',
  urgency: 'Soon',
  one: 'VM {} has not stopped',
  many: '{} VMs have not stopped',
}

/** A VM has converged when it is Ready or was stopped on purpose, and is not held. */
export const vmCheck: ConvergenceCheck<VmRecord> = {
  title: 'VM',
  isSettled: (vm) =>
    !conditionOf(vm, HELD) &&
    (vm.status.phase === 'Stopped' || conditionOf(vm, 'Ready')?.status === 'True'),
  nodesOf: ({ status }) => (status.node === '' ? [] : [status.node]),
  divergences(vm, state) {
    const { node, phase } = vm.status
    const condition = conditionOf(vm, HELD) ?? conditionOf(vm, node === '' ? 'Placed' : 'Ready')
    const details: Omit<Divergence, 'problem'> = {
      message: condition?.message || `it is ${phase} on ${node}`,
      since: condition?.lastTransitionAt,
      causes: causesOf(state, vm),
    }

    const divergences: Divergence[] = phase === 'Failed' ? [{ ...details, problem: FAILED }] : []
    if (!isVmDown(state, vm)) {
      // No outage: the remaining problem is a guest that should stop and outlasts its grace period.
      const delayMs = stopSecondsOf(vm) * 1_000 + OUTAGE_DELAY_MS
      if (isActiveOnNode(vm)) {
        divergences.push({ ...details, problem: NOT_STOPPED, delayMs })
      }
    } else if (!awaitsDisks(state, vm)) {
      // Also reported while the VM is Failed, so that each start attempt does not reset the delay.
      divergences.push({ ...details, problem: NOT_READY, delayMs: OUTAGE_DELAY_MS })
    }

    return divergences
  },
}

function conditionOf({ status }: VmRecord, type: string): Condition | undefined {
  return status.conditions.find((condition) => condition.type === type)
}

/**
 * Whether one of the VM's volumes is still being created or filled. That takes longer than a normal
 * start, and delays are reported for the volume instead of the VM.
 */
function awaitsDisks(state: StateView, { status }: VmRecord): boolean {
  return status.disks.some((disk) => {
    const volume = state.volumes.get(disk.volume)
    return volume?.status.phase === 'Pending' && !whyVolumeUnavailable(volume)
  })
}

/**
 * The objects whose problems may explain why the VM is down: its node and its unavailable volumes.
 * A volume that is only degraded still works, so it is not listed.
 */
function causesOf(state: StateView, { status }: VmRecord): readonly string[] {
  const unavailable = status.disks
    .flatMap(({ volume }) => state.volumes.get(volume) ?? [])
    .filter(whyVolumeUnavailable)

  return [`node/${status.node}`, ...unavailable.map(({ meta }) => `volume/${meta.name}`)]
}
