/** A CA rotation locks earlier keys and backups out, and is recoverable at every moment. */
import { createHash, hkdfSync } from 'node:crypto'
import { deriveReplicationKey } from '@keelson/coordinator/auth/authority'
import { RECORD_SCHEMAS } from '@keelson/coordinator/state'
import { readAll } from '@keelson/coordinator/store'
import { type ArchiveKey, archiveKeyOf } from '@keelson/coordinator/store/archive'
import { expect, it } from 'vitest'
import { contentOf, type Rig, startRig } from './rig.ts'

const SECRET = 'ab'.repeat(32)
const WRONG_KEY = {
  reason: 'wrong-archive-key',
  details: expect.arrayContaining([expect.stringContaining('keelson cluster ca rotate')]),
}

/** What a backup of this moment would have. */
const keyOf = (rig: Rig): ArchiveKey => archiveKeyOf(rig.term().pipeline.state)

const withSecret = ({ clusterId, secrets }: ArchiveKey): ArchiveKey => ({
  clusterId,
  secrets: [Buffer.from(SECRET, 'hex'), ...secrets],
})

function rotate(rig: Rig, archiveSecret?: string, name = 'next'): Promise<void> {
  const next = { certificatePem: name, privateKeyPem: `${name} key`, fingerprint: name }
  return rig.submit('RotateCa', { next, archiveSecret })
}

async function retire(rig: Rig): Promise<void> {
  const { state } = rig.term().pipeline
  const ca = state.authority.get('ca')!
  const trust = { trusted: [ca.next!.fingerprint], issuer: ca.next!.fingerprint }
  for (const { node } of rig.keepers) await rig.submit('RecordNodeTrust', { node, trust })

  await rig.submit('ReissueCertificates', {})
  await rig.submit('RecordBackup', { revision: state.revision })
  await rig.submit('RetireCa', {
    ignoreNodes: false,
    pendingClients: [],
    replicationKey: deriveReplicationKey(ca),
    adminToken: undefined,
  })
}

async function expectRecovery(rig: Rig, key: ArchiveKey): Promise<void> {
  await rig.clock.run(1_000)
  const { records } = await readAll((await rig.replay({ key })).store, '')
  expect(new Map(records.map(({ key: name, value }) => [name, value]))).toEqual(contentOf(rig.disk))
}

/** The CA record in each log that the key opens, as root on one keeper could read it. */
async function readableWith(rig: Rig, key: ArchiveKey): Promise<string[]> {
  const confirmedOff = rig.keepers.map(({ node }) => node)
  const texts = rig.keepers.map(({ disk, node }) =>
    rig.replay({ key, archives: [{ node, log: disk.read() }], confirmedOff }).then(
      async ({ store }) => (await store.get('authority/ca'))!.value,
      () => [],
    ),
  )

  return (await Promise.all(texts)).flat()
}

it.each([
  ['its own secret', SECRET],
  ['no secret', undefined],
])('a rotation with %s locks the former key out, and so does the next', async (_, secret) => {
  const rig = await startRig()
  await rotate(rig, secret)
  const during = keyOf(rig)
  await expectRecovery(rig, during)

  await retire(rig)
  await rig.createToken('later')
  await expectRecovery(rig, during)
  await expectRecovery(rig, keyOf(rig))
  await expect(rig.replay()).rejects.toMatchObject(WRONG_KEY)
  expect(await readableWith(rig, rig.key)).toEqual([])

  await rotate(rig, undefined, 'third')
  await retire(rig)
  await expectRecovery(rig, keyOf(rig))
  expect(await readableWith(rig, during)).toEqual([])
})

it('never shows the new CA to the former key, and recovers at each moment', async () => {
  const rig = await startRig()
  for (const [index, keeper] of rig.keepers.entries()) keeper.delayMs = 3 * index

  // This one is due for a checkpoint when the rotation commits.
  rig.keepers[1]!.disk.tear()
  void rig.keepers[1]!.connect()
  await rotate(rig, SECRET)

  for (let step = 0; step < 20; step++) {
    expect((await readableWith(rig, rig.key)).join()).not.toContain('next key')
    await rig.replay({ key: withSecret(rig.key) })
    await rig.clock.run(1)
  }

  await expectRecovery(rig, withSecret(rig.key))
})

it('recovers beside a keeper that missed the rotation, but not from that one alone', async () => {
  const rig = await startRig()
  rig.keepers[2]!.disconnect()
  await rotate(rig, SECRET)
  await retire(rig)

  await expectRecovery(rig, keyOf(rig))
  const { archives } = (await rig.replay({ key: keyOf(rig) })).summary
  expect(archives.map(({ standing }) => standing)).toEqual(['Newest', 'Newest', 'Behind'])
  await expect(rig.replay()).rejects.toMatchObject(WRONG_KEY)

  await rig.changeLeader()
  for (const keeper of rig.keepers) await keeper.connect()
  await expectRecovery(rig, keyOf(rig))
  expect(await readableWith(rig, rig.key)).toEqual([])
})

it('opens the archives of schema version 28, and leaves their key with the upgrade', async () => {
  const rig = await startRig({ forms: { ...RECORD_SCHEMAS, newest: 28 } })
  const firstCa = rig.term().pipeline.state.authority.get('ca')!.privateKeyPem
  await rotate(rig, SECRET)
  await retire(rig)

  const { clusterId } = rig.key
  const source = createHash('sha256').update(firstCa).digest()
  const secret = hkdfSync('sha256', source, clusterId, 'keelson-archive-key-1', 32)
  const documented = { clusterId, secrets: [Buffer.from(secret)] }
  await expectRecovery(rig, documented)

  const savedByUpgrade = keyOf(rig)
  await rig.changeLeader(undefined, RECORD_SCHEMAS)
  for (const keeper of rig.keepers) await keeper.connect()
  await rig.submit('SetRecordForms', { forms: { oldest: 1, written: RECORD_SCHEMAS.newest } })

  await expectRecovery(rig, savedByUpgrade)
  expect(await readableWith(rig, documented)).toEqual([])
})

it('leaves the former key with the upgrade, if a rotation of 0.5.0 is in progress', async () => {
  const rig = await startRig({ forms: { ...RECORD_SCHEMAS, newest: 27 } })
  await rotate(rig)

  const savedByUpgrade = keyOf(rig)
  await rig.changeLeader(undefined, RECORD_SCHEMAS)
  for (const keeper of rig.keepers) await keeper.connect()
  await rig.clock.run(15_000)

  await expectRecovery(rig, savedByUpgrade)
  expect(await readableWith(rig, rig.key)).toEqual([])

  await retire(rig)
  await expectRecovery(rig, savedByUpgrade)
})
