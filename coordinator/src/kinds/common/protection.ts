/** Refuses requests that would delete a VM or volume that has deletion protection. */
import { KeelsonError } from '@keelson/shared/errors'
import type { VirtualMachine, Volume } from '@keelson/shared/model'
import type { StateView, Write } from '../../state/index.ts'

/** FAILED_PRECONDITION with the reason `protected` if the record has deletion protection. */
export function refuseProtected(
  noun: 'VM' | 'volume',
  record: VirtualMachine | Volume | undefined,
  ...alternatives: string[]
): void {
  if (!record?.spec.deletionProtection) return

  const { name } = record.meta
  throw new KeelsonError('FAILED_PRECONDITION', `${noun} "${name}" has deletion protection`, {
    reason: 'protected',
    details: [
      `to turn it off: keelson ${noun.toLowerCase()} protection disable ${name}`,
      ...alternatives,
    ],
  })
}

/** Refuses any request that would delete a protected record, such as cancelling its restore. */
export function enforceProtection(state: StateView, writes: readonly Write[]): void {
  for (const { id, kind, value } of writes) {
    if (kind !== 'volume' && kind !== 'virtualMachine') continue

    const before = state.table(kind).get(id)
    const isDeleted = !value || value.meta.deletionRequestedAt !== undefined
    if (isDeleted && before?.meta.deletionRequestedAt === undefined) {
      refuseProtected(kind === 'volume' ? 'volume' : 'VM', before)
    }
  }
}
