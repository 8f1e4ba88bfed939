import { createAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { canReissue, describeRotationWait, pendingNodes } from '../../kinds/index.ts'
import { deriveDesiredState } from '../../nodes/dispatch/index.ts'
import { createPopulatedWorld } from '../../testing/index.ts'
import { deriveReplicationKey } from './derived-secrets.ts'

const newKeys = () => createAuthority({ clock: systemClock, rng: systemRng, name: 'test' })

it("a node's desired state, including its DRBD shared secrets, is unchanged after two CA rotations", async () => {
  const { run, state } = createPopulatedWorld()
  state.apply([{ kind: 'authority', id: 'ca', value: await newKeys() }], state.revision + 1)

  const spec = {
    storageClass: '',
    pool: '',
    replicas: 2,
    nodes: ['n0', 'n1'],
    sourceSnapshot: '',
    sizeBytes: 2 ** 30,
  }

  run('CreateVolume', 'data', { name: 'data', labels: {}, spec })

  const before = deriveDesiredState(state, 'n0')
  expect(before.replicas[0]?.replication?.secret).toHaveLength(32)

  for (const fingerprint of ['second', 'third']) {
    const old = state.authority.get('ca')!
    run('RotateCa', 'test', { next: { ...(await newKeys()), fingerprint } })

    const trust = { issuer: fingerprint, trusted: [fingerprint] }
    for (const node of state.nodes.sortedIds()) run('RecordNodeTrust', node, { node, trust })
    run('ReissueCertificates', 'test', {})
    run('RecordBackup', 'test', { revision: state.revision })
    run('RetireCa', 'test', {
      adminToken: undefined,
      ignoreNodes: false,
      pendingClients: [],
      replicationKey: deriveReplicationKey(old),
    })
    expect(JSON.stringify(state.authority.get('ca'))).not.toContain(
      JSON.stringify(old.privateKeyPem),
    )
    expect(deriveDesiredState(state, 'n0')).toEqual(before)
  }
})

it('during a CA rotation, the new CA issues no certificate while an online node does not trust it yet', async () => {
  const { run, state } = createPopulatedWorld()
  run('RotateCa', 'test', { next: { ...(await newKeys()), fingerprint: 'new' } })

  const trust = { issuer: 'old', trusted: ['old', 'new'] }
  for (const node of state.nodes.sortedIds().slice(1)) run('RecordNodeTrust', node, { node, trust })
  expect(describeRotationWait(state)).toMatch(/node n0 \(has not renewed its certificate yet\)/)
  expect(pendingNodes(state)).toMatchObject([{ name: 'n0', progressing: true }])
  expect(canReissue(state)).toBe(false)
  run('SetNodePhase', 'test', { node: 'n0', phase: 'Offline', reason: '' })
  expect(canReissue(state)).toBe(true)
  run('ReissueCertificates', 'test', {})
  expect(describeRotationWait(state)).toMatch(/node n0 \(offline\) and 3 more; .* --ignore-nodes/)
})
