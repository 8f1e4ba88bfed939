import { expect, it } from 'vitest'
import { buildObjectStatus, type ConditionInput } from './status.ts'

const NOW = Date.UTC(2026, 0, 2)
const EARLIER = '2026-01-01T00:00:00Z'

it("keeps a condition's lastTransitionTime until its status changes", () => {
  const fact = (status: ConditionInput['status']) => ({
    type: 'Ready',
    status,
    reason: 'A',
    message: 'a',
  })

  const conditions = [{ ...fact('True'), lastTransitionTime: EARLIER }]
  const object = { metadata: { name: 'x', generation: 3 }, status: { conditions } }
  const timeOf = (status: ConditionInput['status']) =>
    buildObjectStatus(object, [fact(status)], {}, NOW).conditions?.[0]?.lastTransitionTime

  expect(timeOf('True')).toBe(EARLIER)
  expect(timeOf('False')).toBe('2026-01-02T00:00:00Z')
  expect(buildObjectStatus(object, [], { size: 1 }, NOW)).toEqual({
    conditions: [],
    observedGeneration: 3,
    size: 1,
  })
})
