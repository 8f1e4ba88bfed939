import { expect, it } from 'vitest'
import { createPopulatedWorld } from '../../testing/index.ts'
import { deriveDesiredState } from './desired-state.ts'

it('does not let a reinstalled node wipe the disks of its existing pools', () => {
  const { now, run, state } = createPopulatedWorld()
  const pool = [...state.pools.values()][0]!
  const { node } = pool.spec
  const value = { ...pool, spec: { ...pool.spec, disks: ['/dev/sdb'], wipe: true } }
  state.apply([{ kind: 'pool', id: `${node}/${pool.meta.name}`, value }], state.revision + 1)

  const before = deriveDesiredState(state, node)
  expect(before.pools.filter(({ wipe }) => wipe)).toHaveLength(1)

  run('RevokeNodeCertificate', node, { node })
  run('CreateJoinToken', node, { id: 't', secretSha256: 's', expiresAt: now() + 60_000, node })
  run('EnrollNode', node, {
    node,
    labels: {},
    joinTokenId: 't',
    joinSecretSha256: 's',
    machineKeySha256: 'new',
  })

  const after = deriveDesiredState(state, node)
  expect(after.pools).toEqual(before.pools.map((one) => ({ ...one, wipe: undefined })))
  expect(after.generation).toBeGreaterThan(before.generation)
})
