/** The flags for a VM's start order. */
import { type VirtualMachineSpec, VirtualMachineStartOrder } from '@keelson/shared/api'
import { parseDuration } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { choice, durationMs, valueFlag, wholeNumber } from '../../verb/index.ts'

/** The flags of `vm create` and `vm update`. */
export const startOrderFlags = {
  startOrder: wholeNumber(
    'number',
    "start after the owner's VMs with lower numbers, and stop before them; 0 for no order",
    [0, 1000],
  ),
  startWait: choice(
    ['running', 'guest-agent'],
    'what later VMs in the start order wait for (default: running)',
  ),
  startDelay: valueFlag(
    'duration',
    'how much longer later VMs wait after that (default: 0s)',
    parseDuration,
  ),
  startTimeout: durationMs('how long later VMs wait if this one does not come up (default: 5m)'),
}

/** The values of `startOrderFlags`; durations are in milliseconds. */
export interface StartOrderValues {
  readonly startOrder: number | undefined
  readonly startWait: 'running' | 'guest-agent' | undefined
  readonly startDelay: number | undefined
  readonly startTimeout: number | undefined
}

/** Whether any of the flags is given. */
export function changesStartOrder(flags: StartOrderValues): boolean {
  const { startDelay, startOrder, startTimeout, startWait } = flags
  return [startOrder, startWait, startDelay, startTimeout].some((flag) => flag !== undefined)
}

/** The spec with the flags applied. */
export function withStartOrder(
  spec: VirtualMachineSpec,
  flags: StartOrderValues,
): VirtualMachineSpec {
  if (!changesStartOrder(flags)) return spec
  if (flags.startOrder === 0) return { ...spec, startOrder: undefined }

  const before = spec.startOrder ?? VirtualMachineStartOrder.create()
  const { startDelay, startOrder: order = before.order, startTimeout, startWait } = flags
  if (order === 0) throw usageError('--start-order is missing: the VM has no start order yet')

  const startOrder = {
    order,
    waitForGuestAgent: startWait ? startWait === 'guest-agent' : before.waitForGuestAgent,
    delaySeconds: secondsOf(startDelay) ?? before.delaySeconds,
    timeoutSeconds: secondsOf(startTimeout) ?? before.timeoutSeconds,
  }

  return { ...spec, startOrder }
}

function secondsOf(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.ceil(ms / 1_000)
}
