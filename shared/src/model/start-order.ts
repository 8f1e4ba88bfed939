/** Describes a VM's place in the start order. */
import type { VirtualMachineStartOrder } from '../gen/model/virtual_machine.ts'

/** How long a VM that does not come up holds the later ones, unless its spec says otherwise. */
const DEFAULT_TIMEOUT_SECONDS = 300

/** The timeout that applies. */
export function startTimeoutSecondsOf({ timeoutSeconds }: VirtualMachineStartOrder): number {
  return timeoutSeconds || DEFAULT_TIMEOUT_SECONDS
}

/** As in "1; later VMs wait until its guest agent answers (at most 300 s), and 10 s more". */
export function describeStartOrder(startOrder: VirtualMachineStartOrder): string {
  const { delaySeconds, order, waitForGuestAgent } = startOrder
  const goal = waitForGuestAgent ? 'its guest agent answers' : 'it runs'
  const delay = delaySeconds > 0 ? `, and ${delaySeconds} s more` : ''
  return `${order}; later VMs wait until ${goal} (at most ${startTimeoutSecondsOf(startOrder)} s)${delay}`
}
