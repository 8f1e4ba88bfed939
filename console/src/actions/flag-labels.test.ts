import { expect, it } from 'vitest'
import { withFieldLabels } from './flag-labels.ts'

const FIELDS = [
  { name: 'name', label: 'Name', kind: 'text' },
  { name: 'keep', flag: 'keep-volumes', label: 'Keep its volumes', kind: 'flag' },
] as const

it.each([
  ['choose another name with --name', 'choose another name with "Name"'],
  ['or delete the VM with --keep-volumes', 'or delete the VM with "Keep its volumes"'],
  ['or pass --force', 'or pass --force'],
  ['use --name, or: keelson vm clone a --name b', 'use "Name", or: keelson vm clone a --name b'],
])('shows %s as %s', (text, shown) => {
  expect(withFieldLabels(text, FIELDS)).toBe(shown)
})
