/** The flags for a VM's display name and description. */
import type { VirtualMachineSpec } from '@keelson/shared/api'
import { type Arguments, type Invocation, valueFlag } from '../../verb/index.ts'

/** For `vm create` and `vm update`. */
export const descriptionFlags = {
  displayName: valueFlag(
    'text',
    'name for people, which can change; "" removes it',
    (text) => text,
  ),
  description: valueFlag('text', 'notes about the VM; "" removes them', (text) => text),
} as const

type Texts = Invocation<Arguments, typeof descriptionFlags>['flags']

/** The spec with the texts that were given. */
export function withDescription(spec: VirtualMachineSpec, given: Texts): VirtualMachineSpec {
  const { description = spec.description, displayName = spec.displayName } = given
  return { ...spec, description, displayName }
}
