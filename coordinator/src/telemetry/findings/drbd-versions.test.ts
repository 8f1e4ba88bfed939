import { expect, it } from 'vitest'
import { createPopulatedWorld, replicatingHello } from '../../testing/index.ts'
import { findingsOf } from './index.ts'

function findingFor(moduleVersion: string, simulated = false) {
  const { state } = createPopulatedWorld()
  const node = state.nodes.get('n1')!
  const replication = { ...replicatingHello('n1', 0).replication!, moduleVersion }
  const value = { ...node, status: { ...node.status, replication, simulated } }
  state.apply([{ kind: 'node', id: 'n1', value }], state.revision + 1)

  const controlPlane = {
    now: 0,
    caExpiresAt: Number.MAX_SAFE_INTEGER,
    members: [],
    controllers: [],
  }

  return findingsOf(state, controlPlane).find(({ reason }) => reason === 'DrbdLosesWrites')
}

it.each(['9.1.23', '9.2.9', '9.2.20', '9.3.0', '9.3.4-1'])('warns about DRBD %s', (version) => {
  expect(findingFor(version)).toMatchObject({ urgency: 'Soon', subjects: ['node/n1'] })
})

it.each(['', '8.4.11', '9.2.21', '9.3.5', '9.3.10', '9.4.0'])('accepts DRBD "%s"', (version) => {
  expect(findingFor(version)).toBeUndefined()
})

it('ignores the version that a simulated node imitates', () => {
  expect(findingFor('9.2.19', true)).toBeUndefined()
})
