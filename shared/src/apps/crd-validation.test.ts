import { expect, it } from 'vitest'
import { createCrdValidator } from './index.ts'

const spec = {
  type: 'object',
  required: ['instances'],
  properties: {
    instances: { type: 'integer', minimum: 1 },
    storage: { type: 'object', properties: { size: { type: 'string' } } },
    port: { 'x-kubernetes-int-or-string': true },
    labels: { type: 'object', additionalProperties: { type: 'string' } },
    anything: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  },
} as const

const judge = createCrdValidator([
  {
    spec: {
      group: 'db.example.org',
      names: { kind: 'Cluster' },
      versions: [
        { name: 'v1', schema: { openAPIV3Schema: { type: 'object', properties: { spec } } } },
      ],
    },
  },
])

const judged = (fields: object, kind = 'Cluster') =>
  judge({ apiVersion: 'db.example.org/v1', kind, metadata: { name: 'a' }, spec: fields })

it('CRD validation finds the values that the Kubernetes API server would refuse, and the fields that it would drop', () => {
  const right = { instances: 2, port: '5432', labels: { a: 'b' }, anything: { at: ['all'] } }
  expect(judged(right)).toEqual([])
  expect(judged({ instances: 'two', storge: { size: '1Gi' } })).toEqual([
    'spec.instances: Instance type "string" is invalid. Expected "integer".',
    'spec.storge: is not known; did you mean "storage"?',
  ])
  expect(judged({})).toEqual([expect.stringContaining('"instances"')])
  expect(judged({}, 'Unknown')).toEqual([])
})
