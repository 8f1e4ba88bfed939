import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createAuthority, createJoinToken, loadAuthority, validityOf } from '@keelson/shared/pki'
import { seededRng, systemClock, systemRng } from '@keelson/shared/runtime'
import { createFakeClock, type FakeClock } from '@keelson/shared/testing'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type Credentials, createCredentials } from './credentials.ts'
import { CLUSTER, startTestCoordinator, type TestCoordinator } from './fixture.ts'
import { createIdentityStore, type Identity } from './identity.ts'
import { readJoinToken } from './join-token.ts'

const HOUR_MS = 3_600_000
const silent = { info() {}, warn() {} }
const { signal } = new AbortController()

let directory: string
let coordinator: TestCoordinator
let clock: FakeClock
let token: string | undefined
let heldCluster: string
const open: Credentials[] = []

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-identity-'))
  coordinator = await startTestCoordinator()
  clock = createFakeClock({ now: Date.now() })
  token = coordinator.token
  heldCluster = ''
})
afterEach(async () => {
  for (const each of open.splice(0)) await each.stop()
  await coordinator.close()
  await rm(directory, { recursive: true, force: true })
})

const store = () => createIdentityStore(directory, systemRng)

function start(
  servers: readonly string[] = [coordinator.address],
  joinToken = async () => token,
): Credentials {
  const credentials = createCredentials({
    store: store(),
    node: 'n1',
    servers,
    labels: { rack: 'a' },
    joinToken,
    heldCluster: () => heldCluster,
    clock,
    rng: seededRng(1),
    log: silent,
  })

  open.push(credentials)
  return credentials
}

async function stored(): Promise<Identity> {
  const identity = await store().load()
  if (identity === undefined) throw new Error('nothing is stored')
  return identity
}

describe('the credentials of a node', () => {
  it('are obtained with a join token, and stored readable only by their owner', async () => {
    const source = await start().source(signal)
    const { machineKey, ...request } = coordinator.enrolled[0]!
    expect(request).toMatchObject({ node: 'n1', labels: { rack: 'a' }, joinToken: token })
    expect(machineKey).toMatch(/^[0-9a-f]{64}$/)
    expect(await stored()).toMatchObject({ node: 'n1', clusterId: CLUSTER, ...source.current() })

    for (const file of ['identity.json', 'machine.key']) {
      expect((await stat(join(directory, file))).mode & 0o777).toBe(0o600)
    }
  })

  it('need no join token after enrollment', async () => {
    const first = await start().source(signal)
    token = undefined
    const second = await start().source(signal)
    expect(second.current()).toEqual(first.current())
    expect(coordinator.enrolled).toHaveLength(1)
  })

  it('are obtained from any configured coordinator that answers', async () => {
    await start(['127.0.0.1:1', coordinator.address]).source(signal)
    expect(coordinator.enrolled).toHaveLength(1)
    await expect(start(['127.0.0.1:1']).source(signal)).resolves.toBeDefined()
  })

  it('fail to load, with instructions, when the node has neither a certificate nor a join token', async () => {
    token = undefined
    await expect(start().source(signal)).rejects.toMatchObject({
      code: 'FAILED_PRECONDITION',
      message: 'this node has not joined a cluster',
      details: expect.arrayContaining([expect.stringContaining('--join-token-file')]),
    })
  })

  it("are not requested, and the join token is not sent, if the coordinator's CA differs from the CA pinned in the token", async () => {
    const options = { clock: systemClock, rng: systemRng }
    const other = await loadAuthority(await createAuthority({ name: 'other', ...options }), options)
    token = createJoinToken(systemRng, other.fingerprint).text
    await expect(start().source(signal)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
    expect(coordinator.enrolled).toHaveLength(0)
  })

  it.each([
    [
      'a token that was never issued',
      () => createJoinToken(systemRng, coordinator.authority.fingerprint).text,
      'UNAUTHENTICATED',
    ],
    ['a malformed token', () => 'hello', 'INVALID_ARGUMENT'],
  ])('are refused for %s', async (_, text, code) => {
    token = text()
    await expect(start().source(signal)).rejects.toMatchObject({ code })
    expect(await store().load()).toBeUndefined()
  })

  it('are refused from a cluster other than the one that owns the local data', async () => {
    heldCluster = 'cluster-9'
    await expect(start().source(signal)).rejects.toThrow(
      'this node holds data of cluster cluster-9',
    )
    expect(await store().load()).toBeUndefined()
  })

  it('are renewed after two thirds of their life, without a token', async () => {
    const credentials = start()
    const source = await credentials.source(signal)
    const before = source.current()
    token = undefined
    await clock.advance(HOUR_MS / 2)
    expect(coordinator.renewed).toEqual([])
    coordinator.validForMs = 10 * HOUR_MS
    await clock.advance(HOUR_MS / 5)
    await expect.poll(() => source.current()).not.toBe(before)
    expect(coordinator.renewed).toEqual(['n1'])
    expect(await stored()).toMatchObject(source.current())
    expect(validityOf(source.current().certificatePem).notAfter).toBeGreaterThan(
      Date.now() + 9 * HOUR_MS,
    )
    await clock.advance(HOUR_MS)
    expect(coordinator.renewed).toHaveLength(1)
  })

  it('are renewed after one day if the certificate is valid for a week', async () => {
    coordinator.validForMs = 7 * 24 * HOUR_MS
    await start().source(signal)
    await clock.advance(23 * HOUR_MS)
    expect(coordinator.renewed).toEqual([])
    await clock.advance(2 * HOUR_MS)
    await expect.poll(() => coordinator.renewed).toContain('n1')
  })

  it('are reported as expired after their lifetime, until a new join token enrolls the node again with the same machine key', async () => {
    await start().source(signal)
    token = undefined
    clock.set(2 * HOUR_MS)

    const later = start()
    await expect(later.source(signal)).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
      message: expect.stringContaining('the certificate of this node expired at 20'),
    })
    token = coordinator.issueToken()
    coordinator.validForMs = 10 * HOUR_MS
    await later.source(signal)
    expect(coordinator.enrolled).toHaveLength(2)

    const [first, second] = coordinator.enrolled
    expect(second?.machineKey).toBe(first?.machineKey)
  })

  it('are reissued to a deleted node that is given a new token', async () => {
    const credentials = start()
    await credentials.source(signal)
    credentials.disowned()
    await credentials.source(signal)
    expect(coordinator.enrolled).toHaveLength(1)
    token = coordinator.issueToken()
    await credentials.source(signal)
    expect(coordinator.enrolled).toHaveLength(2)
    expect((await stored()).joinTokenId).toBe(token.split('.')[1])
    await credentials.source(signal)
    expect(coordinator.enrolled).toHaveLength(2)
  })

  it('do not need the token file after enrollment', async () => {
    const joinTokenFile = join(directory, 'join-token')
    const credentials = start(undefined, () =>
      readJoinToken({ joinToken: undefined, joinTokenFile }),
    )

    await expect(credentials.source(signal)).rejects.toThrow('cannot read the join token from')
    await writeFile(joinTokenFile, coordinator.token)

    const source = await credentials.source(signal)
    await rm(joinTokenFile)
    credentials.disowned()
    expect(await credentials.source(signal)).toBe(source)
    clock.set(2 * HOUR_MS)
    await expect(credentials.source(signal)).rejects.toThrow('the certificate of this node expired')
  })

  it.each([
    ['{}', 'is damaged'],
    ['not JSON', 'is damaged'],
    ['', 'is damaged'],
  ])(
    'are reported as damaged and left in place if their file contains %j',
    async (text, problem) => {
      const path = join(directory, 'identity.json')
      await writeFile(path, text)

      const source = start().source(signal)
      await expect(source).rejects.toThrow(problem)
      await expect(source).rejects.toMatchObject({ code: 'DATA_LOSS' })
      expect(await readFile(path, 'utf8')).toBe(text)
    },
  )
})
