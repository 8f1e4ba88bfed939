import { KEPT_IF_OMITTED } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { withKeptFields } from './kept-fields.ts'

const STORED = { displayName: 'Shop', cloudInit: { installGuestAgent: false } }

it.each([
  [{}, { displayName: 'Shop' }],
  [{ displayName: '', cloudInit: {} }, { cloudInit: { installGuestAgent: false } }],
  [
    { displayName: 'Till', smbiosUuid: '' },
    { displayName: 'Till', smbiosUuid: '' },
  ],
])('completes %j to %j', (requested, completed) => {
  expect(withKeptFields('VirtualMachine', requested, STORED)).toStrictEqual(completed)
})

it('only resource types that call withKeptFields() declare kept fields', () => {
  expect(Object.keys(KEPT_IF_OMITTED)).toEqual(['VirtualMachine'])
})
