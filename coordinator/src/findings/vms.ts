/** Findings about VMs. */

import type { VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../state/index.ts'
import { createFinder } from './cases.ts'
import { type Trouble, withCases } from './trouble.ts'

const casesOfMachines = createFinder<VirtualMachine>(({ meta, status }) =>
  status.phase === 'Failed' ? [['MachineFailed', { subject: `vm/${meta.name}` }]] : [],
)

/** VMs that have failed. */
export function machineTroubles(state: StateView): readonly Trouble[] {
  return withCases(casesOfMachines(state.virtualMachines), [
    {
      reason: 'MachineFailed',
      urgency: 'Now',
      one: 'VM {} has failed',
      many: '{} VMs have failed',
      command: 'keelson vm show {}',
      commandOfMany: 'keelson vm list',
    },
  ])
}
