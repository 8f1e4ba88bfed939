import { describe, expect, expectTypeOf, it } from 'vitest'
import { MINIMAL_VM } from '../testing/index.ts'
import { decodeItem, presentSpecs, specField, validFields } from './decode.ts'
import { ITEMS, type ItemKind, type ItemSpec, type ItemStatus } from './registry.ts'

const DISK = { name: 'root', volume: 'root', bus: 'Virtio', isReadOnly: false }

describe('decodeItem', () => {
  it('accepts unknown fields from a newer release, and does not modify its input', () => {
    const spec = { newer: 1, ...MINIMAL_VM, disks: [{ ...DISK, cache: 'none' }] }
    const text = JSON.stringify(spec)
    expect(decodeItem('machine', 'spec', spec)).toEqual({ ...MINIMAL_VM, disks: [DISK] })
    expect(JSON.stringify(spec)).toBe(text)
  })

  it.each(Object.keys(ITEMS) as ItemKind[])('accepts an empty status of a %s', (kind) => {
    expect(decodeItem(kind, 'status', {})).toEqual({})
  })

  it.each([
    [{ vcpus: undefined }, 'vcpus is missing'],
    [{ vcpus: 1.5 }, 'vcpus 1.5 is not an integer'],
    [{ hasTpm: 'yes' }, 'hasTpm "yes" is invalid: expected boolean'],
    [{ disks: [{ ...DISK, volume: '../x' }] }, 'disks[0].volume "../x" is not a valid volume name'],
    [{ disks: [DISK, DISK] }, 'disks[1] attaches volume root twice'],
    [{ disks: { files: { 'user-data': 'secret' } } }, 'disks is invalid: expected Array'],
    [
      { disks: [{ ...DISK, files: { '/x': 'secret' } }] },
      'disks[0].files./x is not a valid file name',
    ],
    [{ move: { role: 'Waits', peer: {} } }, 'move.peer.node is missing'],
  ])('refuses a VM spec with %j, and names the invalid field', (change, problem) => {
    expect(() => decodeItem('machine', 'spec', { ...MINIMAL_VM, ...change })).toThrow(
      expect.objectContaining({ code: 'INVALID_ARGUMENT', message: `VM refused: ${problem}` }),
    )
  })
})

it('the valid fields of an item can be read even if its other fields are invalid', () => {
  const group = { name: 'web', ports: ['p1', 7], rules: 'all' }
  expect(specField('securityGroup', group, 'ports')).toContain('p1')
  expect(specField('securityGroup', group, 'rules')).toBeUndefined()
  expect(validFields('machine', 'status', { state: 'Running', addresses: 7 })).toEqual({
    state: 'Running',
  })
})

it('selecting the items of a kind returns only valid items with the intent Present', () => {
  const item = { kind: 'machine', uid: 'valid', intent: 'Present', spec: MINIMAL_VM } as const
  const specs = presentSpecs('machine', [
    item,
    { ...item, uid: 'absent', intent: 'Absent' },
    { ...item, uid: 'invalid', spec: {} },
    { ...item, uid: 'newer', kind: 'container' },
  ])

  expect([...specs.keys()]).toEqual(['valid'])
})

it("reading or writing a field that the item's schema lacks is a compile error", () => {
  // @ts-expect-error The field is `hasTpm`.
  const spec: ItemSpec<'machine'> = { ...MINIMAL_VM, tpm: true }
  // @ts-expect-error The field is `movedTo`.
  const status: ItemStatus<'machine'> = { migratedTo: 'n2' }
  // @ts-expect-error
  expect(decodeItem('machine', 'spec', spec).tpm).toBeUndefined()
  // @ts-expect-error
  expect(decodeItem('machine', 'status', status).migratedTo).toBeUndefined()
  expectTypeOf(specField('machine', spec, 'hasTpm')).toEqualTypeOf<boolean | undefined>()
})
