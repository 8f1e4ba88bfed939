/** Tells users when the agents relay a live migration, which is slower than a direct one. */

import { runningOperation } from '../../../operations/index.ts'
import type { Draft } from '../../../state/index.ts'

const PREFIX = ' (relayed by the agents: '

/**
 * Notes in the VM's running migration why the agents relay its traffic, which is slower than a
 * direct connection. Also emits a warning, once per migration.
 */
export function recordRelay(draft: Draft, name: string, reason: string): void {
  const operation = runningOperation(draft, 'VirtualMachineMove', `vm/${name}`)
  if (!operation || operation.message.includes(PREFIX)) return

  const message = `${operation.message}${PREFIX}${reason})`
  draft.put('operation', operation.meta.name, { ...operation, message })
  draft.event('Warning', 'VirtualMachineMigrationRelayed', `vm/${name}`, message)
}

/** The remark that `recordRelay` added, for the final message; empty for a direct migration. */
export function relayRemark(draft: Draft, name: string): string {
  const message = runningOperation(draft, 'VirtualMachineMove', `vm/${name}`)?.message ?? ''
  return message.includes(PREFIX) ? message.slice(message.indexOf(PREFIX)) : ''
}
