import type { DataGeneration } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { compareCopies, type LocatedCopy } from './foreign-copies.ts'

/** `history` is the current generation followed by its ancestors; empty for no DRBD metadata. */
function copy(node: string, history: string, flags: Partial<DataGeneration> = {}): LocatedCopy {
  const [current, ...ancestors] = history
  const usual = { consistent: true, outdated: false, wasPrimary: false, replicas: 2 }
  return {
    node,
    pool: 'p',
    poolUid: 'p',
    uid: 'v',
    name: 'db',
    sizeBytes: 4096,
    allocatedBytes: 0,
    snapshots: 0,
    holdsName: false,
    holder: '',
    ...(current && { generation: { current, ancestors, ...usual, ...flags } }),
  }
}

it.each<[string, LocatedCopy[], string]>([
  ['an unreplicated volume', [copy('a', '')], 'a Newest'],
  ['equal copies', [copy('a', 'X'), copy('b', 'X', { wasPrimary: true })], 'b Newest, a Newest'],
  ['a writer that continued alone', [copy('a', 'X'), copy('b', 'YX')], 'b Newest, a Older'],
  [
    'a chain of writers',
    [copy('a', 'YX'), copy('b', 'X'), copy('c', 'ZY')],
    'c Newest, a Older, b Older',
  ],
  ['a split brain', [copy('a', 'YX'), copy('b', 'ZX')], 'a Undecided, b Undecided'],
  ['contradicting histories', [copy('a', 'YX'), copy('b', 'XY')], 'a Undecided, b Undecided'],
  ['copies without metadata', [copy('a', ''), copy('b', '')], 'a Undecided, b Undecided'],
  ['a missing replica', [copy('a', 'X')], 'a Undecided'],
  ['an outdated peer', [copy('a', 'X', { outdated: true }), copy('b', 'X')], 'b Newest, a Older'],
  ['only an outdated copy', [copy('a', 'X', { outdated: true })], 'a Older'],
  [
    'the target of a resync',
    [copy('a', 'YX', { consistent: false }), copy('b', 'YX')],
    'b Newest, a Inconsistent',
  ],
  [
    'a resync from a copy that is gone',
    [copy('a', 'YX', { consistent: false }), copy('b', 'X')],
    'b Undecided, a Inconsistent',
  ],
])('compares the copies of %s', (_, found, expected) => {
  const { copies, doubt } = compareCopies(found)
  expect(copies.map(({ age, node }) => `${node} ${age}`).join(', ')).toBe(expected)
  expect(doubt !== '').toBe(expected.includes('Undecided'))
})

it('calls no copy the newest while a recorded volume has other replicas of the data', () => {
  expect(compareCopies([copy('a', '')], 'db').copies).toMatchObject([{ age: 'Undecided' }])
})
