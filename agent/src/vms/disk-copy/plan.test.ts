/** What the agent does with a disk copy in each state that a crash can leave. */
import { expect, it } from 'vitest'
import type { VmPlanInput } from '../plan-context.ts'
import type { DiskCopyRecord } from '../records.ts'
import { diskCopyStatusOf, planDiskCopy } from './plan.ts'

const COPY = { id: 'op', source: 'old', target: 'new' }
const DESIRED = {
  copy: { disks: [{ volume: 'old' }], diskCopy: { ...COPY, isSwitching: false } },
  switch: { disks: [{ volume: 'old' }], diskCopy: { ...COPY, isSwitching: true } },
  failed: { disks: [{ volume: 'old' }] },
  committed: { disks: [{ volume: 'new' }] },
}

const QEMU = {
  'on old': { power: { is: 'Running' }, disks: [{ device: '/d/old' }] },
  mirrored: { power: { is: 'Running' }, disks: [{ device: '/d/old', mirror: 'Ready' }] },
  overlay: { power: { is: 'Paused' }, disks: [{ device: '/d/old', hasOverlay: true }] },
  'on new': { power: { is: 'Paused' }, disks: [{ device: '/d/new' }] },
  off: { power: { is: 'Off' }, disks: [{ device: '/d/new' }] },
}

const STARTED = { isStarted: true }
/** As a restarted agent finds it, without an NBD server. */
const SPARSE = { isStarted: true, isSparse: true }
const COMPLETE = { isStarted: true, isComplete: true }

/** The step and the reported state. "hold" keeps the guest from starting or resuming. */
function outcomeOf(
  desired: keyof typeof DESIRED,
  qemu: keyof typeof QEMU,
  record: Partial<DiskCopyRecord>,
  isCoordinatorConnected = true,
): string {
  const situation = {
    wanted: DESIRED[desired],
    observed: QEMU[qemu],
    record: { diskCopy: { ...COPY, ...record } },
    permission: { isCoordinatorConnected },
  } as unknown as VmPlanInput

  const plan = planDiskCopy(situation)
  return [plan && (plan.step?.type ?? 'hold'), diskCopyStatusOf(situation)?.state].join(' ').trim()
}

it.each([
  ['copy', 'on old', {}, 'StartDiskCopy Copying'],
  ['copy', 'mirrored', STARTED, 'Mirrored'],
  ['copy', 'on old', STARTED, 'Failed'],
  ['switch', 'mirrored', STARTED, 'CompleteDiskCopy Mirrored'],
  ['switch', 'on old', STARTED, 'hold Failed'],
  ['switch', 'on new', STARTED, 'CompleteDiskCopy Mirrored'],
  ['switch', 'on new', { ...STARTED, error: 'cannot flush' }, 'hold Failed'],
  ['switch', 'on new', COMPLETE, 'hold Complete'],
  ['switch', 'off', STARTED, 'hold Failed'],
  ['switch', 'off', COMPLETE, 'hold Complete'],
  ['failed', 'mirrored', STARTED, 'AbortDiskCopy'],
  ['failed', 'on old', STARTED, 'EndDiskCopy'],
  ['failed', 'on new', COMPLETE, 'Abandon'],
  ['failed', 'off', COMPLETE, 'EndDiskCopy'],
  ['committed', 'on new', COMPLETE, 'EndDiskCopy'],
  ['committed', 'on old', COMPLETE, 'Abandon'],
  ['copy', 'mirrored', SPARSE, 'StartDiskCopy Copying'],
  ['copy', 'on old', SPARSE, 'StartDiskCopy Copying'],
  ['switch', 'mirrored', SPARSE, 'hold Failed'],
  ['switch', 'on old', SPARSE, 'hold Failed'],
  ['switch', 'overlay', SPARSE, 'CompleteDiskCopy Mirrored'],
  ['switch', 'on new', SPARSE, 'CompleteDiskCopy Mirrored'],
  ['failed', 'overlay', SPARSE, 'RevertDiskCopy'],
  ['failed', 'overlay', { ...SPARSE, isStuckOnOverlay: true }, 'Abandon'],
] as const)(
  'for a disk copy in phase "%s", with the QEMU disk "%s" and the stored record %o, the next step and status are "%s"',
  (desired, qemu, record, expected) => {
    expect(outcomeOf(desired, qemu, record)).toBe(expected)
  },
)

it('a live disk copy does not pause the guest to switch to the new disk while no coordinator is connected', () => {
  expect(outcomeOf('switch', 'mirrored', STARTED, false)).toBe('hold Mirrored')
})
