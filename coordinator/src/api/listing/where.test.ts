import { createFieldReader, nodeCodec, volumeCodec, type Writer } from '@keelson/shared/codec'
import { expect, it } from 'vitest'
import { buildFieldCondition } from './where.ts'

/** Whether a condition holds for a record. */
function isTrue(
  condition: string,
  record: object,
  message = 'Volume',
  codec = volumeCodec,
): boolean {
  const { field, holds } = buildFieldCondition(message, condition)
  return holds(createFieldReader(codec as Writer, field)(record))
}

const GIB = 2 ** 30
const VOLUME = {
  meta: { name: 'data', createdAt: Date.parse('2026-05-01T00:00:00Z'), labels: { 'a.b/c': 'x|y' } },
  spec: { sizeBytes: 10 * GIB, pool: 'fast', replicas: 0 },
  status: {
    phase: 'Degraded',
    replicas: [
      { node: 'n1', drbdNodeId: 0 },
      { node: 'n7', drbdNodeId: undefined },
    ],
  },
}

it.each([
  ['status.phase=Degraded', true],
  ['status.phase=degraded|FAILED', true],
  ['status.phase=Ready|Failed', false],
  ['status.phase!=Ready|Failed', true],
  ['spec.pool!=fast', false],
  ['spec.pool=FAST', false],
  ['status.replicas.node=n7', true],
  ['status.replicas.node!=n7', false],
  ['status.replicas.node=n8', false],
  ['status.replicas.0.node=n7', false],
  ['status.replicas.drbdNodeId=0', true],
  ['status.replicas.drbdNodeId=', true],
  ['status.replicas.0.drbdNodeId=', false],
  ['status.move.toNode=', true],
  ['status.move=', true],
  ['status.replicas!=', true],
  ['status.attachments!=', false],
  ['meta.tenant=|shop', true],
  ['meta.tenant!=', false],
  ['spec.replicas=0', true],
  ['spec.replicas=', true],
  ['spec.replicas<1', true],
  ['spec.sizeBytes>=10GiB', true],
  ['spec.sizeBytes>10737418240', false],
  ['meta.createdAt<2026-05-01T00:00:01Z', true],
  ['meta.labels.a.b/c=x\\|y', true],
  ['meta.labels.a.b/c=x|y', false],
  ['meta.labels.constructor=', true],
])('the filter condition %s evaluates to %s for a sample volume', (condition, holds) => {
  expect(isTrue(condition, VOLUME)).toBe(holds)
})

it.each([
  ['a=b\\c', 'a=b\\c'],
  ['\\', '\\\\'],
  ['<b>"$(x)`\n{y}\'; --', '<b>"$(x)`\n{y}\'; --'],
])(
  'a field with the value %j matches a filter condition that spells the value as %j',
  (text, written) => {
    const volume = { ...VOLUME, spec: { ...VOLUME.spec, pool: text } }
    const condition = `spec.pool=${written}`
    expect([isTrue(condition, volume), isTrue(condition, VOLUME)]).toEqual([true, false])
  },
)

it('a filter condition can compare a boolean field with true or false', () => {
  const isOpen = (schedulable: boolean) =>
    isTrue('spec.schedulable=True', { spec: { schedulable } }, 'Node', nodeCodec as never)

  expect([true, false].map(isOpen)).toEqual([true, false])
})

it.each([
  ['', 'is not a valid condition: expected a field, one of = != > < >= <=, and a value'],
  ['=a', 'is not a valid condition'],
  ['status.phas=Ready', 'status.phas is not known; did you mean "phase"?'],
  ['status.phase=Degradet', '"Degradet" is not a known value; did you mean "degraded"?'],
  ['status.phase>Ready', '> is for numbers and times, not for a word'],
  ['spec.sizeBytes=big', '"big" is not a size'],
  ['spec.replicas=two', '"two" is not a number'],
  ['meta.createdAt>monday', '"monday" is not a time such as 2026-05-01T13:37:00Z'],
  ['status.move=n1', 'the field is an object'],
])('the invalid filter condition "%s" is refused with an explanation', (condition, problem) => {
  const make = () => buildFieldCondition('Volume', condition)
  expect(make).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }))
  expect(make).toThrow(`where "${condition}": ${problem}`)
})
