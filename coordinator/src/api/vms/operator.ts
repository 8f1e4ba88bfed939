/** Limits the operator role's VM updates to starting and stopping. */
import { isDeepStrictEqual } from 'node:util'
import { RunPolicy, UpdateVirtualMachineRequest } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext } from '@keelson/shared/grpc'

/** Raises PERMISSION_DENIED if an operator's update does more than start or stop the VM. */
export function checkOperatorUpdate(
  request: UpdateVirtualMachineRequest,
  { identity }: CallContext,
): void {
  if (identity.kind !== 'user' || identity.role !== 'operator' || isStartOrStop(request)) return
  throw new KeelsonError(
    'PERMISSION_DENIED',
    `operator "${identity.name}" may start and stop VMs, but editing one needs the role admin`,
  )
}

/** Lists the allowed fields, so that a field added to the request later is refused. */
function isStartOrStop(request: UpdateVirtualMachineRequest): boolean {
  const { dryRun, expectedResourceVersion, graceSeconds, name, runPolicy } = request
  if (runPolicy !== RunPolicy.RUN_POLICY_ALWAYS && runPolicy !== RunPolicy.RUN_POLICY_HALTED) {
    return false
  }

  return isDeepStrictEqual(
    UpdateVirtualMachineRequest.fromPartial(request),
    UpdateVirtualMachineRequest.fromPartial({
      dryRun,
      expectedResourceVersion,
      graceSeconds,
      name,
      runPolicy,
    }),
  )
}
