import type { MigrationOrder } from '@keelson/shared/node-items'
import { MINIMAL_VM } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import type { DomainPowerState } from '../libvirt/domain-state.ts'
import type { VmPlanInput } from '../plan-context.ts'
import { readVmSpec } from '../spec.ts'
import { planMigration } from './plan.ts'

const NOW = 1_000_000
const peer = { node: 'n2', uid: 'uid-n2', address: '192.0.2.2' }
const metadata = { definition: 'd', compute: 'c', stopSeconds: 1 }
const wanted = {} as NonNullable<VmPlanInput['wanted']>
const leaves: MigrationOrder = { role: 'Leaves', peer, id: 'op-1' }
const arrives: MigrationOrder = { role: 'Arrives', peer, address: '192.0.2.1' }
const waits: MigrationOrder = { role: 'Waits', peer }
const on: DomainPowerState = { is: 'Running' }
const paused: DomainPowerState = { is: 'Paused', by: 'Person' }
const moved: DomainPowerState = { is: 'Off', why: 'Moved' }
const crashed: DomainPowerState = { is: 'Off', why: 'Crashed' }
const copy = { arrival: { from: 'n2' } }
const taken = { arrival: { from: 'n2', takenAt: NOW - 5_000 } }
const left = { leaving: peer }
const outgoing = (is: NonNullable<VmPlanInput['outgoing']>['is']) => ({
  outgoing: { is, message: is },
})

type Case = [
  what: string,
  power: DomainPowerState | undefined,
  rest: Partial<VmPlanInput>,
  does: string | undefined,
]

/** The next step, or the VM's state if there is no step. */
function plan(power: DomainPowerState | undefined, rest: Partial<VmPlanInput>) {
  const links = { disks: [], faults: new Map(), links: [], hasAgent: false, isEmulated: false }
  const observed = power && { power, metadata, compute: 'c', ...links }
  const situation = { wanted, observed, record: {}, now: NOW, isIncoming: false, ...rest }
  const next = planMigration(situation as VmPlanInput)
  return next?.step?.type ?? next?.state
}

describe('the source node of a live migration', () => {
  it.each<Case>([
    ['starts migrating a running VM', on, { order: leaves }, 'Depart'],
    [
      'reports a migration in progress',
      on,
      { order: leaves, ...outgoing('UnderWay') },
      'Migrating',
    ],
    [
      'reports Running after a failed migration',
      on,
      { order: leaves, ...outgoing('GivenUp') },
      'Running',
    ],
    ['does not start a VM that has no domain', undefined, { order: leaves }, 'Stopped'],
    ['does not restart a crashed VM', crashed, { order: leaves }, 'Stopped'],
    [
      'hands the VM over to the target once its memory has been transferred',
      undefined,
      { order: leaves, record: left },
      'Depart',
    ],
    [
      'hands over a migrated VM that libvirt still lists',
      moved,
      { order: leaves, record: left },
      'Depart',
    ],
    [
      'hands over a VM that left before the cancellation',
      undefined,
      { order: waits, record: left },
      'Depart',
    ],
    [
      'hands over a VM that has left although libvirt reports a crash',
      crashed,
      { order: leaves, record: { ...left, hasLeft: true } },
      'Depart',
    ],
    ['does not hand over a VM that crashed', crashed, { order: leaves, record: left }, 'Stopped'],
    ['waits for the target to release a crashed VM', crashed, { order: waits }, 'Starting'],
    [
      'waits for the target to release a VM with no domain',
      undefined,
      { order: waits },
      'Starting',
    ],
    [
      'waits for the target to release the VM, even if the target denies having it',
      undefined,
      { order: waits, record: left, ...outgoing('Lost') },
      'Starting',
    ],
    ['keeps the VM running after a cancellation', on, { order: waits }, undefined],
    [
      'clears the record of a failed migration, so the VM can start',
      undefined,
      { record: left },
      'Forget',
    ],
    [
      'resumes a VM that libvirt left paused after a failed migration',
      { is: 'Paused', by: 'Libvirt' },
      { record: left },
      'Resume',
    ],
  ])('%s', (_, power, rest, expected) => {
    expect(plan(power, rest)).toBe(expected)
  })
})

describe('the target node of a live migration', () => {
  it.each<Case>([
    ['does not start an expected VM itself', undefined, { order: arrives }, 'Arriving'],
    [
      'keeps the VM paused until the handover',
      paused,
      { order: arrives, record: copy },
      'Arriving',
    ],
    [
      "destroys the paused copy at the migration's deadline",
      paused,
      { order: { ...arrives, until: NOW }, record: copy },
      'SwitchOff',
    ],
    ['resumes the VM after the handover', paused, { order: arrives, record: taken }, 'TakeOver'],
    ['reports Running after the handover', on, { order: arrives, record: taken }, 'Running'],
    [
      'destroys a paused migration copy that was never handed over, instead of resuming it',
      paused,
      { record: copy },
      'SwitchOff',
    ],
    ['does not mistake a running VM for a migration copy', on, { record: copy }, undefined],
    [
      'destroys the copy after a cancellation',
      paused,
      { wanted: undefined, record: copy },
      'SwitchOff',
    ],
    [
      'keeps a cancelled copy while the source may still hand it over',
      paused,
      { wanted: undefined, record: copy, isIncoming: true },
      'Arriving',
    ],
    [
      'keeps a VM that was handed over despite a cancellation',
      on,
      { wanted: undefined, record: taken },
      'Running',
    ],
    ['records a normal start once the migration is over', on, { record: taken }, 'NoteStart'],
    [
      'does not repeat the takeover of a VM paused by an I/O error',
      { is: 'Paused', by: 'Disk' },
      { record: taken },
      'NoteStart',
    ],
  ])('%s', (_, power, rest, expected) => {
    expect(plan(power, rest)).toBe(expected)
  })
})

it('plans no migration step for a VM that is not migrating', () => {
  expect([plan(on, {}), plan(crashed, {}), plan(undefined, {})]).toEqual([
    undefined,
    undefined,
    undefined,
  ])
})

it('rejects a VM spec with a malformed migration request', () => {
  const readMoveOrder = (fields: object) => readVmSpec({ ...MINIMAL_VM, ...fields }).move
  expect(readMoveOrder({})).toBe(undefined)
  expect(readMoveOrder({ move: leaves })).toEqual(leaves)

  for (const move of [
    null,
    {},
    { role: 'Leaves' },
    { ...leaves, peer: { ...peer, address: 'n2;' } },
  ]) {
    expect(() => readMoveOrder({ move })).toThrow(/^VM refused: move\b/)
  }
})
