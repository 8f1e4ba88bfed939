import { WAIT_FOR } from '@keelson/shared/apps'
import { expect, it } from 'vitest'
import { pendingChange } from './rollout.ts'

it.each([
  ['Ready', 'True', undefined],
  ['Ready', 'False', 'KafkaUser ann is not ready: timed out'],
  ['NotReady', 'True', 'KafkaUser ann is not ready: timed out'],
])(
  'a rollout keeps waiting for a KafkaUser unless its condition says that it is ready (condition: %s=%s)',
  (type, status, expected) => {
    const metadata = { name: 'ann', annotations: { [WAIT_FOR]: 'Ready' } }
    const conditions = [{ type, status, message: 'timed out' }]
    const user = { kind: 'KafkaUser', metadata, status: { conditions } }
    expect(pendingChange(user, user)).toBe(expected)
  },
)
