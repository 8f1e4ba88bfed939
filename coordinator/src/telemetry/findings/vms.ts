/** Reports failed VMs as problems that need an administrator. */

import type { VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { createCaseFinder } from './cases.ts'
import { type FindingGroup, withCases } from './finding-group.ts'

const casesOfVms = createCaseFinder<VirtualMachine>(({ meta, status }) =>
  status.phase === 'Failed' ? [['MachineFailed', { subject: `vm/${meta.name}` }]] : [],
)

/** VMs that have failed. */
export function vmFindings(state: StateView): readonly FindingGroup[] {
  return withCases(casesOfVms(state.virtualMachines), [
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
