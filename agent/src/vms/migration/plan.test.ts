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

/** The step that is next, or how the machine fares if there is none. */
function plan(power: DomainPowerState | undefined, rest: Partial<VmPlanInput>) {
  const links = { disks: [], faults: new Map(), links: [], hasAgent: false, isEmulated: false }
  const observed = power && { power, metadata, compute: 'c', ...links }
  const situation = { wanted, observed, record: {}, now: NOW, isIncoming: false, ...rest }
  const next = planMigration(situation as VmPlanInput)
  return next?.step?.type ?? next?.state
}

describe('the old host', () => {
  it.each<Case>([
    ['sends its guest', on, { order: leaves }, 'Depart'],
    ['says how far it is', on, { order: leaves, ...outgoing('UnderWay') }, 'Migrating'],
    ['says why it stays', on, { order: leaves, ...outgoing('GivenUp') }, 'Running'],
    ['starts none', undefined, { order: leaves }, 'Stopped'],
    ['starts none that has ended', crashed, { order: leaves }, 'Stopped'],
    ['gives its word', undefined, { order: leaves, record: left }, 'Depart'],
    ['gives it for one that libvirt keeps', moved, { order: leaves, record: left }, 'Depart'],
    ['gives it when called back too late', undefined, { order: waits, record: left }, 'Depart'],
    [
      'gives it for one whose end libvirt has missed',
      crashed,
      { order: leaves, record: { ...left, hasLeft: true } },
      'Depart',
    ],
    ['gives none for one that crashed', crashed, { order: leaves, record: left }, 'Stopped'],
    ['waits for the other host', crashed, { order: waits }, 'Starting'],
    ['waits for one that it never had', undefined, { order: waits }, 'Starting'],
    [
      'waits for it also if that says to have nothing',
      undefined,
      { order: waits, record: left, ...outgoing('Lost') },
      'Starting',
    ],
    ['keeps one that was called back', on, { order: waits }, undefined],
    ['starts again once it may', undefined, { record: left }, 'Forget'],
    [
      'has it run on if libvirt did not',
      { is: 'Paused', by: 'Libvirt' },
      { record: left },
      'Resume',
    ],
  ])('%s', (_, power, rest, expected) => {
    expect(plan(power, rest)).toBe(expected)
  })
})

describe('the new host', () => {
  it.each<Case>([
    ['starts none', undefined, { order: arrives }, 'Arriving'],
    ['leaves a copy alone', paused, { order: arrives, record: copy }, 'Arriving'],
    [
      'drops a copy in time',
      paused,
      { order: { ...arrives, until: NOW }, record: copy },
      'SwitchOff',
    ],
    ['has its guest go on', paused, { order: arrives, record: taken }, 'TakeOver'],
    ['says that it runs', on, { order: arrives, record: taken }, 'Running'],
    ['never runs a copy', paused, { record: copy }, 'SwitchOff'],
    ['takes nothing that runs for a copy', on, { record: copy }, undefined],
    ['drops a copy', paused, { wanted: undefined, record: copy }, 'SwitchOff'],
    ['lets a word come', paused, { wanted: undefined, record: copy, isIncoming: true }, 'Arriving'],
    ['keeps one that came too late', on, { wanted: undefined, record: taken }, 'Running'],
    ['forgets how it came', on, { record: taken }, 'NoteStart'],
    [
      'ends the takeover at an I/O error',
      { is: 'Paused', by: 'Disk' },
      { record: taken },
      'NoteStart',
    ],
  ])('%s', (_, power, rest, expected) => {
    expect(plan(power, rest)).toBe(expected)
  })
})

it('leaves machines alone that stay where they are', () => {
  expect([plan(on, {}), plan(crashed, {}), plan(undefined, {})]).toEqual([
    undefined,
    undefined,
    undefined,
  ])
})

it('refuses orders that it cannot read', () => {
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
