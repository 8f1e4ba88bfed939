/** Validates the display name and description of a VM. */
import type { VirtualMachineSpec } from '@keelson/shared/model'
import { refuseField } from '../../common/rules.ts'

/** Raises INVALID_ARGUMENT for control characters, except a description's tabs and line breaks. */
export function checkDescription({ description = '', displayName = '' }: VirtualMachineSpec): void {
  if (/[\p{Cc}\p{Zl}\p{Zp}]/u.test(displayName)) {
    refuseField('spec.display_name', 'must be one line without control characters')
  }

  if (/(?![\t\r\n])\p{Cc}/u.test(description)) {
    refuseField('spec.description', 'must not contain control characters')
  }
}
