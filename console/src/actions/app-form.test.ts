import { expect, it } from 'vitest'
import { applyFormToSpec, fieldsOfSchema, type Schema } from './app-form.ts'

const SCHEMA: Schema = {
  properties: {
    backup: {
      properties: {
        enabled: { type: 'boolean', default: false },
        s3Bucket: { description: 'Does nothing.' },
      },
    },
    replicas: { type: 'integer', default: 2, description: 'Servers.' },
    size: { default: '10Gi' },
    version: { type: 'string', enum: ['v18', 'v17'], default: 'v18' },
    topics: { type: 'array', items: { type: 'string' }, default: [] },
    users: { type: 'object', description: 'Users by name.' },
  },
}

it('builds form fields from a schema, with top-level fields first', () => {
  const fields = fieldsOfSchema(SCHEMA, { replicas: 3, users: { ann: {} } })
  expect(fields.map(({ group, kind, label }) => [group, label, kind].join())).toEqual([
    ',replicas,text',
    ',size,text',
    ',version,choice',
    ',topics,lines',
    ',users,data',
    'backup,enabled,flag',
  ])
  expect(fields.map(({ initial }) => initial)).toEqual([
    '3',
    '10Gi',
    'v18',
    '',
    '{\n  "ann": {}\n}',
    '',
  ])
})

it("applying an app form writes only the fields that the user changed to the app's spec", () => {
  const spec = { replicas: 3, unknown: 1, size: '10Gi' }
  const values = Object.fromEntries(
    fieldsOfSchema(SCHEMA, spec).map(({ initial = '', name }) => [name, initial]),
  )

  expect(applyFormToSpec(SCHEMA, spec, values)).toEqual(spec)

  const changed = { ...values, replicas: '4', 'backup.enabled': 'yes', topics: 'a\n\nb\n' }
  expect(applyFormToSpec(SCHEMA, spec, { ...changed, users: '{"ann": {}}', size: '' })).toEqual({
    replicas: 4,
    unknown: 1,
    topics: ['a', 'b'],
    users: { ann: {} },
    backup: { enabled: true },
  })
  expect(spec.replicas).toBe(3)
  expect(applyFormToSpec(SCHEMA, {}, { replicas: 'many' })).toEqual({ replicas: 'many' })
  expect(() => applyFormToSpec(SCHEMA, {}, { users: '{ann' })).toThrow(/^users is not valid JSON: /)
})
