/** Expiry, revocation and missed rotations, with a coordinator and agents' credentials over TLS. */
import { cp, mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CaStage, EnrollmentServiceService, Role } from '@keelson/shared/api'
import { type Services, servicesOf } from '@keelson/shared/client'
import {
  type Channel,
  type ChannelOptions,
  callUnary,
  createCertificateSource,
  createChannel,
} from '@keelson/shared/grpc'
import { createLogger } from '@keelson/shared/logging'
import { createSigningRequest, signRenewal, validityOf } from '@keelson/shared/pki'
import { type Clock, systemRng as rng, systemClock } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { trustedCasOf } from '../../agent/src/connection/identity/enrollment.ts'
import {
  createCredentials,
  createIdentityStore,
} from '../../agent/src/connection/identity/index.ts'
import { createGrpcTransport } from '../../agent/src/connection/transport/index.ts'
import type { Coordinator } from '../../coordinator/src/server/coordinator.ts'
import {
  type CoordinatorTestbed,
  createCoordinatorTestbed,
} from '../../coordinator/src/server/coordinator-fixture.ts'
import { collect } from '../../shared/src/grpc/fixture.ts'
import { access } from '../programs/index.ts'
import { execute } from './cluster.ts'

const DAY_MS = 24 * 3_600_000
const { signal } = new AbortController()
const log = createLogger({ process: 'coordinator', level: 'error' })

let cleanup: AsyncDisposableStack
let testbed: CoordinatorTestbed
let root: string
let servers: readonly string[]
let coordinator: Coordinator
let cluster: Services['cluster']
/** TLS uses the real time, so certificates that are to expire are issued in the past. */
let behindMs: number
const clock: Clock = {
  ...systemClock,
  now: () => Date.now() - behindMs,
  // Periodic work waits for the present, or the server would get an expired certificate too.
  after(delayMs, callback) {
    let timer = systemClock.after(delayMs, function fire() {
      if (behindMs > 0 && delayMs >= 1_000) timer = systemClock.after(100, fire)
      else callback()
    })

    return { cancel: () => timer.cancel() }
  },
}

beforeEach(async () => {
  cleanup = new AsyncDisposableStack()
  testbed = cleanup.adopt(createCoordinatorTestbed(clock), ({ remove }) => remove())
  root = testbed.path
  servers = [`127.0.0.1:${await freePort()}`]
  behindMs = 0
  await serve()
  cleanup.defer(() => coordinator.stop())
})
afterEach(() => cleanup.disposeAsync())

async function serve(): Promise<void> {
  const flags = [`--listen=${servers[0]}`, `--cli-context=${testbed.contextFile}`]
  coordinator = await testbed.start('coordinator', ...flags)
  cluster = await client()
}

function open(options: ChannelOptions): Channel {
  return cleanup.adopt(createChannel(options), (channel) => channel.close())
}

async function client(token?: string): Promise<Services['cluster']> {
  const context = await access(join(root, 'config.yaml'))
  const channel = open({ servers, authorityPem: context.authority, token: token ?? context.token })
  return servicesOf({ channel, onInterruption: () => undefined, timeoutMs: 120_000 }).cluster
}

const joinToken = async (node = '') => (await cluster.createJoinToken({ node })).token
const caStatus = async () => (await cluster.getCaStatus()).status!
const storeOf = (directory: string) => createIdentityStore(join(root, directory), rng)
const identityOf = async (directory: string) => (await storeOf(directory).load())!

/** The connection layer of an agent. It sends no Hello, so no liveness timeout applies. */
async function startAgent(node: string, token?: string, directory = node) {
  await mkdir(join(root, directory), { recursive: true })
  const credentials = createCredentials({
    clock,
    log,
    node,
    rng,
    servers,
    store: storeOf(directory),
    labels: {},
    joinToken: async () => token,
    heldCluster: () => '',
  })

  const transport = createGrpcTransport({ credentials, node, servers })
  const stopped = new AbortController()

  async function stop(): Promise<void> {
    stopped.abort()
    await credentials.stop()
    transport.close()
  }

  cleanup.defer(stop)
  return {
    stop,
    async connect() {
      const link = await transport.connect(stopped.signal)
      // The stream opens before its handler checks the caller. This call gives the verdict.
      const ended = collect(link).catch((error: unknown) => error)
      const verdict = await transport.readUpload('', 0, signal).catch((error) => error)
      if (verdict.code === 'UNAUTHENTICATED') throw await ended
      return { ended }
    },
  }
}

/** Connects once, as an agent does after its start. */
async function visit(...args: Parameters<typeof startAgent>): Promise<void> {
  const agent = await startAgent(...args)
  await agent.connect().finally(agent.stop)
}

/** An agent uses its join token after its certificate has failed. */
async function enrollAgain(node: string, token: string): Promise<void> {
  const agent = await startAgent(node, token)
  await expect(agent.connect()).rejects.toThrow()
  await agent.connect().finally(agent.stop)
}

async function enrollAMonthAgo(node: string): Promise<void> {
  behindMs = 31 * DAY_MS
  const agent = await startAgent(node, await joinToken())
  await expect(agent.connect()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  await agent.stop()
  behindMs = 0
}

async function backUp(name: string): Promise<void> {
  const pieces = (await collect(cluster.backupCluster())).map(({ data }) => data)
  await writeFile(join(root, name), pieces)
}

async function restore(name: string): Promise<void> {
  await coordinator.stop()
  const args = ['restore', '--data', join(root, 'coordinator'), '--keep-tokens', join(root, name)]
  expect(await execute('keelson-coordinator', args, {})).toMatchObject({ code: 0 })
  await serve()

  // These agents only connect. They never say hello, which would end the hold.
  const { report } = await cluster.getDifferences()
  await cluster.acceptDifferences({ reportId: report!.id, offNodes: report!.missingNodes })
}

async function rotate(pending: readonly string[] = []): Promise<void> {
  await cluster.rotateCa({ archiveSecret: 'ab'.repeat(32) })
  cluster = await client()
  await expect.poll(caStatus).toMatchObject({
    stage: CaStage.CA_STAGE_REISSUING,
    pendingNodes: pending.map((name) => ({ name })),
  })
}

it('a node that was away for a month rejoins without a join token, unless it was revoked', async () => {
  for (const node of ['n1', 'n2']) await enrollAMonthAgo(node)
  await cluster.revokeNodeCertificate({ node: 'n2' })
  await rotate(['n1'])
  await (await startAgent('n1')).connect()
  expect(validityOf((await identityOf('n1')).certificatePem).notAfter).toBeGreaterThan(Date.now())
  await expect.poll(caStatus).toMatchObject({ pendingNodes: [], revokedNodes: ['n2'] })
  await expect(visit('n2')).rejects.toMatchObject({
    cause: { message: 'the certificate of node "n2" was revoked' },
  })
})

it("replaces a node certificate that was issued while the coordinator's clock was ahead", async () => {
  behindMs = -DAY_MS
  const agent = await startAgent('n1', await joinToken())
  await expect(agent.connect()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })

  behindMs = 0
  await agent.connect()
  expect(validityOf((await identityOf('n1')).certificatePem).notBefore).toBeLessThan(Date.now())
})

it("renews an expired node certificate only for a caller with both its private key and the node's machine.key", async () => {
  await enrollAMonthAgo('n1')
  const { authorityPem, certificatePem, privateKeyPem } = await identityOf('n1')
  const { csrPem, privateKeyPem: otherKey } = await createSigningRequest('n1')
  const machineKey = await storeOf('n1').machineKey()
  const valid = {
    certificatePem,
    csrPem,
    machineKey,
    signature: signRenewal(csrPem, privateKeyPem),
  }

  const channel = open({ servers, authorityPem })
  const renew = (change: object) =>
    callUnary(channel, EnrollmentServiceService.renewExpiredCertificate, { ...valid, ...change })

  await expect(renew({ signature: signRenewal(csrPem, otherKey) })).rejects.toThrow('not signed')
  await expect(renew({ signature: Buffer.alloc(0) })).rejects.toThrow('not signed')
  await expect(renew({ certificatePem: 'text' })).rejects.toThrow('cannot be read')
  await expect(renew({ machineKey: '' })).rejects.toThrow('another machine.key')
  await renew({})
  await rotate(['n1'])
  await backUp('backup')
  await cluster.retireCa({ ignoreNodes: true })
  await expect(renew({})).rejects.toThrow('retired CA')
})

it('disconnects a revoked node, and readmits it only with a new token for that node', async () => {
  const [shared, earlier] = [await joinToken(), await joinToken('n1')]
  const { ended } = await (await startAgent('n1', await joinToken())).connect()
  await cp(join(root, 'n1'), join(root, 'copy'), { recursive: true })
  await expect(cluster.revokeNodeCertificate({ node: 'n9' })).rejects.toMatchObject({
    code: 'NOT_FOUND',
  })
  await cluster.revokeNodeCertificate({ node: 'n1', dryRun: true })
  await visit('n1')

  await cluster.revokeNodeCertificate({ node: 'n1' })
  expect(await ended).toMatchObject({ code: 'PERMISSION_DENIED' })
  await expect(enrollAgain('n1', shared)).rejects.toThrow('was revoked')
  await expect(enrollAgain('n1', earlier)).rejects.toThrow('the join token is not known')
  await rm(join(root, 'n1', 'machine.key'))
  await enrollAgain('n1', await joinToken('n1'))
  expect((await caStatus()).revokedNodes).toEqual([])
  await expect(visit('n1', undefined, 'copy')).rejects.toThrow('was revoked')
})

it('lists the obstacles to retiring the old CA, and readmits a node that missed the rotation', async () => {
  await expect(cluster.retireCa()).rejects.toThrow('no CA rotation is in progress')
  expect((await cluster.rotateCa({ dryRun: true })).status!.next).toBeUndefined()
  await visit('n1', await joinToken())

  const { token, userToken } = await cluster.createUserToken({
    user: 'ada',
    role: Role.ROLE_VIEWER,
  })

  const outdated = await client(token)
  await rotate(['n1'])
  await outdated.getCaBundle()
  await expect(cluster.retireCa()).rejects.toMatchObject({
    details: expect.arrayContaining([
      'node n1: offline',
      `token ${userToken!.id} of ada: does not trust the new CA`,
      'no backup has the new CA; run: keelson cluster backup create FILE',
    ]),
  })

  // Released agents send no machine key, and stay with the old CA.
  const old = await identityOf('n1')
  const channel = open({ servers, certificates: createCertificateSource(old.authorityPem, old) })
  const { csrPem } = await createSigningRequest('n1')
  const renew = () => callUnary(channel, EnrollmentServiceService.renewCertificate, { csrPem })
  const { caPem: authorityPem, certificatePem } = await renew()
  expect(trustedCasOf({ ...old, authorityPem, certificatePem }).issuer).toBe(
    trustedCasOf(old).issuer,
  )

  await (await client(token)).getCaBundle()
  await backUp('backup')
  expect((await cluster.retireCa({ ignoreNodes: true })).joinTokenIds).toEqual([old.joinTokenId])
  await expect(renew()).rejects.toThrow('its CA was retired')
  await enrollAgain('n1', await joinToken('n1'))
  expect(trustedCasOf(await identityOf('n1')).trusted).toEqual([
    (await caStatus()).current!.fingerprint,
  ])
})

it('restores cluster backups that were taken before and during a CA rotation', async () => {
  const agent = await startAgent('n1', await joinToken())
  await agent.connect()
  await backUp('before')
  await rotate()
  await backUp('during')
  await cluster.retireCa()
  await expect.poll(async () => trustedCasOf(await identityOf('n1')).trusted).toHaveLength(1)
  await agent.stop()

  await restore('during')
  await backUp('again')
  await cluster.retireCa()
  await visit('n1')

  await restore('before')
  await enrollAgain('n1', await joinToken('n1'))
})
