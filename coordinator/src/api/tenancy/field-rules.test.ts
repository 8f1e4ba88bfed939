import { typeOf } from '@keelson/shared/fields'
import { expect, it } from 'vitest'
import { createClusterState } from '../../state/index.ts'
import { checkRequest, fieldsWithoutRule } from './check-request.ts'
import { FIELD_RULES } from './field-rules.ts'
import { RULES } from './rules.ts'

const METHODS = Object.keys(RULES).filter((method) => typeof RULES[method] === 'object')

it('every request field that can hold a resource name has a tenant access rule', () => {
  expect(fieldsWithoutRule(METHODS), 'add to open_to_tenants or field-rules.ts').toEqual([])
})

it('every tenant access rule refers to a field that exists in the API', () => {
  for (const [message, rules] of Object.entries(FIELD_RULES)) {
    expect(Object.keys(typeOf(`keelson.v1.${message}`).field), message).toEqual(
      expect.arrayContaining(Object.keys(rules)),
    )
  }
})

it('if a nested request field has no tenant access rule, fieldsWithoutRule() lists it and tenants may not set it', () => {
  const { image: _, ...others } = FIELD_RULES.VolumeSpec!
  const rules = { ...FIELD_RULES, VolumeSpec: others }
  expect(fieldsWithoutRule(METHODS, rules)).toEqual(['VolumeSpec.image'])

  const state = createClusterState()

  const check = (spec: object) => () => {
    const disks = [{ source: { $case: 'newVolume', value: { spec } } }]
    const reach = { tenant: 'shop', part: state, whole: state }
    checkRequest('CreateVirtualMachine', { spec: { disks } }, reach, rules)
  }

  expect(check({})).not.toThrow()
  expect(check({ image: 'debian' })).toThrow('spec.disks[0].new_volume.spec.image: a token of')
})
