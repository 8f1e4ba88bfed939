import { expect, it } from 'vitest'
import { asRetired, dataReplicas } from '../../../state/index.ts'
import { prepareCluster } from '../../../testing/operations/index.ts'
import { reinstateIfNeeded } from './retirement.ts'
import { findReplica, withStatus } from './status.ts'

it.each([
  ['the remaining node', ['a'], ['a']],
  ['the retired node too, as after a recovery without its archive', ['a', 'b'], ['a', 'b']],
])(
  'a retired replica rejoins only if it may have writes: a sole copy on %s',
  async (_, listed, expected) => {
    const { state } = await prepareCluster({})
    const pair = state.volumes.get('v')!
    const retired = asRetired(pair, findReplica(pair, 'b')!)

    const volume = withStatus(retired, {
      soleCopies: listed.map((node) => ({ node, grantedAt: 0, stage: 'Guarded' })),
      replicas: retired.status.replicas.map((replica) => ({
        ...replica,
        replication: { ...replica.replication!, peers: [] },
      })),
    })

    const members = dataReplicas(reinstateIfNeeded(state, volume)).map(({ node }) => node)
    expect(members.sort()).toEqual(expected)
  },
)
