import type { PoolEncryption, StoragePoolSpec } from '@keelson/shared/model'
import { replayScript } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { deriveDesiredState } from '../../../nodes/dispatch/index.ts'
import { createDecideScript, createWorld } from '../../../testing/index.ts'
import { admitPoolSpec } from './admit.ts'

const SERVER = { url: 'http://tang.example.com', thumbprint: 'a'.repeat(43) }
const TPM: PoolEncryption = { tpm: true, tang: [] }
const SPEC: StoragePoolSpec = {
  node: 'n1',
  kind: 'LVM',
  path: 'vault',
  overcommitPercent: 0,
  disks: ['/dev/sdb'],
}

const withTang = (...tang: PoolEncryption['tang']) => ({ encryption: { tpm: false, tang } })

it.each<[string, Partial<StoragePoolSpec>]>([
  ['created on disks', { disks: [], encryption: TPM }],
  ['created on disks', { kind: 'FILE', path: '/srv', disks: [], encryption: TPM }],
  ['either the TPM or Tang', withTang()],
  ['either the TPM or Tang', { encryption: { tpm: true, tang: [SERVER] } }],
  ['at most 3', withTang(SERVER, SERVER, SERVER, SERVER)],
  ['a Tang URL', withTang({ ...SERVER, url: 'tang.example.com' })],
  ['a Tang URL', withTang({ ...SERVER, url: 'http://user:secret@tang.example.com' })],
  ['thumbprint', withTang({ ...SERVER, thumbprint: 'any' })],
])('refuses invalid encryption settings: %s', (message, changes) => {
  expect(() => admitPoolSpec('vault', { ...SPEC, ...changes })).toThrow(message)
})

it("withholds an encrypted pool's disks and record from older agents and coordinators, which would create it unencrypted", async () => {
  const world = createWorld()
  const lines = [
    'node n1 --capabilities luks',
    'disks n1 sdb=FREE',
    'pool n1 vault LVM 1GiB --path vault --disks /dev/sdb --unlock tpm',
  ]

  await replayScript(`${lines.join('\n')}\n----\n`, createDecideScript(world))

  const { disks, encrypted, path } = deriveDesiredState(world.state, 'n1').pools[0]!
  expect([path, disks]).toEqual(['', undefined])
  expect(encrypted).toEqual({ path: 'vault', disks: ['/dev/disk/by-id/ata-sdb'], encryption: TPM })
})

it.each([{ allowUnencrypted: true }, { spec: { ...SPEC, encryption: TPM } }])(
  'recreating a drained and deleted encrypted pool requires either encryption or explicit consent to drop it: %j',
  async (consent) => {
    const world = createWorld()
    const lines = [
      'node n1 --capabilities luks',
      'disks n1 sdb=FREE',
      'pool n1 vault LVM 1GiB --path vault --disks /dev/sdb --unlock tpm',
      'pool drain n1 vault',
      'pool delete vault --node n1',
      'report n1',
    ]

    await replayScript(`${lines.join('\n')}\n----\n`, createDecideScript(world))

    const plain = { name: 'vault', labels: {}, spec: SPEC }
    expect(() => world.run('CreatePool', 'plain', plain)).toThrow('replaces an encrypted pool')
    world.run('CreatePool', 'again', { ...plain, ...consent })
    expect(world.state.pools.has('n1/vault')).toBe(true)
    expect(world.state.hostKeys.get('n1')!.replacedPools).toEqual([])
  },
)

it.each([
  ['3GiB', 'pool drain n1 vault', 'n2/vault', false],
  ['3GiB', 'node drain n1', 'n2/vault', false],
  ['512MiB', 'volume move data --from n1', 'n2/plain', true],
])(
  'a replica stays encrypted if space allows: with an encrypted target pool of %s, "%s" moves it to %s',
  async (size, command, target, warns) => {
    const world = createWorld()
    const nodes = ['n1', 'n2', 'n3'].flatMap((node) => [
      `node ${node} --capabilities drbd,luks`,
      `drbd ${node} 9`,
      `disks ${node} sdb=FREE`,
    ])

    const encrypted = '--path vault --disks /dev/sdb --unlock tpm'
    const lines = [
      ...nodes,
      `pool n1 vault LVM 100GiB ${encrypted}`,
      `pool n3 vault LVM 100GiB ${encrypted}`,
      'volume create data --replicas 2',
      'report n1',
      'report n3',
      `pool n2 vault LVM ${size} ${encrypted}`,
      'pool n2 plain LVM 100GiB',
      command,
    ]

    const output = await replayScript(`${lines.join('\n')}\n----\n`, createDecideScript(world))
    for (const operation of world.state.rebalances.sortedIds()) {
      world.run('AdvanceRebalance', operation, { operation })
    }

    const { node, pool } = world.state.volumes.get('data')!.status.replicas.at(-1)!
    expect([`${node}/${pool}`, output.includes('ReplicaNotEncrypted')], output).toEqual([
      target,
      warns,
    ])
  },
)
