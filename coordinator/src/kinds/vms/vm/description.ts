/** Validates and completes the display name and description of a VM. */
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

/**
 * The requested spec, with an omitted display name or description taken from the stored spec,
 * because older clients omit both in every update. An empty string removes the field.
 */
export function withDescription(
  requested: VirtualMachineSpec,
  stored: VirtualMachineSpec | undefined,
): VirtualMachineSpec {
  const {
    description = stored?.description,
    displayName = stored?.displayName,
    ...spec
  } = requested

  return { ...spec, ...(displayName && { displayName }), ...(description && { description }) }
}
