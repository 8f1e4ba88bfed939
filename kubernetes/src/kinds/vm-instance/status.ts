/** Computes the status of a VMInstance from the coordinator's state of its VM. */
import {
  ConditionStatus,
  enumLabel,
  type VirtualMachine,
  virtualMachinePhaseToJSON,
} from '@keelson/shared/api'
import type { ConditionInput } from '../apps-group/index.ts'

const STATUS: Readonly<Partial<Record<ConditionStatus, ConditionInput['status']>>> = {
  [ConditionStatus.CONDITION_STATUS_TRUE]: 'True',
  [ConditionStatus.CONDITION_STATUS_FALSE]: 'False',
}

/** A VM's status according to the coordinator. `hasEngine` says whether an engine can run it. */
export function instanceConditions(
  { status }: VirtualMachine,
  hasEngine: boolean,
): readonly ConditionInput[] {
  const facts = status!.conditions.map(({ message, reason, status: truth, type }) => ({
    type,
    reason,
    message,
    status: STATUS[truth] ?? 'Unknown',
  }))
  if (facts.some(({ type }) => type === 'Ready')) return facts

  const why = hasEngine
    ? { reason: 'Starting', message: "KubeVirt has not reported the VM's status yet" }
    : {
        reason: 'NoEngine',
        message: 'capacity is reserved, but the VM cannot start: this cluster has no KubeVirt',
      }

  return [...facts, { type: 'Ready', status: 'False', ...why }]
}

/** What else is shown. */
export function instanceStatusFields({ meta, status }: VirtualMachine) {
  const addresses = status!.engine?.addresses.flatMap(({ ipAddresses }) => ipAddresses) ?? []
  return {
    machine: meta!.name,
    phase: enumLabel(virtualMachinePhaseToJSON(status!.phase), 'VIRTUAL_MACHINE_PHASE_'),
    host: status!.node || null,
    address: addresses.join(',') || null,
  }
}
