/** Real servers over TLS, whose sessions of hosts the tests hold. */
import { randomBytes } from 'node:crypto'
import { AgentServiceService, CoordinatorServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import {
  type CallContext,
  createCertificateSource,
  createChannel,
  createServer,
  type DuplexSession,
  MESSAGE_LIMIT_BYTES,
  openSession,
} from '@keelson/shared/grpc'
import {
  createAuthority,
  createSigningRequest,
  identityOf,
  isCoordinatorCertificate,
  issueCoordinatorClient,
  issueServerCertificate,
  loadAuthority,
  signAgentCertificate,
} from '@keelson/shared/pki'
import { systemClock as clock, systemRng as rng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, onTestFinished, vi } from 'vitest'
import {
  acceptForwardedSessions,
  type Forwarding,
  type ForwardingDeps,
  startForwarding,
} from './index.ts'

const PATIENCE = { timeout: 30_000 }
const validForMs = 3_600_000
const same = (bytes: Buffer) => bytes
const SESSION = {
  ...AgentServiceService.session,
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
}

const keys = await createAuthority({ clock, rng, name: 'test' })
const authority = await loadAuthority(keys, { clock, rng })
const { certificatePem: authorityPem } = authority
const names = { commonName: 'coordinator', dnsNames: [], ipAddresses: ['127.0.0.1'], validForMs }
const serverPair = await issueServerCertificate(authority, names)

type Held = { readonly stream: DuplexSession<Buffer, Buffer>; readonly context: CallContext }

/** One that leads until it is told to stand by; it does not know the host "stranger". */
async function startCoordinator({ forwards = true } = {}) {
  const sessions: Held[] = []
  const warnings: unknown[] = []
  const role = { leader: undefined as string | undefined, isLeading: true, behindMs: 0 }
  let forwarding: Forwarding | undefined
  const server = createServer({
    listen: '127.0.0.1:0',
    rng,
    log: { error: () => undefined },
    certificates: createCertificateSource(authorityPem, serverPair),
    divert: (head, stream, here) => (forwarding ? forwarding.divert(head, stream, here) : here()),
    authenticator: {
      user: () => expect.unreachable(),
      node(der) {
        if (isCoordinatorCertificate(der, 'c1', clock)) return { kind: 'coordinator' }
        if (!role.isLeading) throw new KeelsonError('UNAVAILABLE', 'it stands by')

        const identity = identityOf(der, 'c1', clock)
        if (identity.node !== 'stranger') return identity
        throw new KeelsonError('PERMISSION_DENIED', 'not enrolled', { details: ['enroll it'] })
      },
    },
  })

  const session = (stream: Held['stream'], context: CallContext) => {
    sessions.push({ stream, context })
    return new Promise<void>((end) => stream.signal.addEventListener('abort', () => end()))
  }

  server.serve({ session: SESSION }, { session })
  server.serve(
    CoordinatorServiceService,
    forwards ? { forwardSessions: (line) => acceptForwardedSessions(line, server, clock) } : {},
  )

  const address = `127.0.0.1:${await server.listen()}`
  onTestFinished(async () => {
    await forwarding?.stop()
    await server.close(0)
  })

  function standBy(leader: string | undefined, deps: Partial<ForwardingDeps> = {}): Forwarding {
    Object.assign(role, { leader, isLeading: false })
    forwarding = startForwarding({
      clock,
      log: { info: () => undefined, warn: (about: unknown) => warnings.push(about) },
      isLeading: () => role.isLeading,
      leader: () => role.leader,
      isWanted: () => true,
      behindMs: () => role.behindMs,
      certificates: async () =>
        createCertificateSource(
          authorityPem,
          await issueCoordinatorClient(authority, 'c1', validForMs),
        ),
      ...deps,
    })

    return forwarding
  }

  const sessionAt = (index: number) => vi.waitUntil(() => sessions[index], PATIENCE)
  return { address, role, server, sessionAt, sessions, standBy, warnings }
}

/** Makes a function that opens sessions of a host, all on one connection. */
async function nodeAt(address: string, nodeName = 'n1') {
  const { csrPem, privateKeyPem } = await createSigningRequest(nodeName)
  const request = { nodeName, clusterId: 'c1', validForMs }
  const certificatePem = await signAgentCertificate(authority, csrPem, request)
  const certificates = createCertificateSource(authorityPem, { certificatePem, privateKeyPem })
  const channel = createChannel({ servers: [address], certificates })
  onTestFinished(() => channel.close())
  return () => openSession(channel, SESSION)
}

async function startPair() {
  const [leader, standby] = [await startCoordinator(), await startCoordinator()]
  const forwarding = standby.standBy(leader.address)
  const dial = await nodeAt(standby.address)
  const host = await dial()
  return { dial, forwarding, host, leader, standby, ...(await leader.sessionAt(0)) }
}

async function take(from: AsyncIterable<Buffer>, count = Number.POSITIVE_INFINITY) {
  const messages: Buffer[] = []
  for await (const message of from) {
    if (messages.push(message) === count) break
  }

  return messages
}

it('a standby coordinator relays messages of every size between a node and the leader, intact and in order', async () => {
  const { context, forwarding, host, stream } = await startPair()
  expect(context.identity).toMatchObject({ kind: 'node', node: 'n1' })
  expect(forwarding.sessionCount()).toBe(1)

  const sizes = [0, 1, 2 ** 18, 2 ** 18 + 1, MESSAGE_LIMIT_BYTES, ...Array(200).fill(50)]
  const messages = sizes.map((size) => randomBytes(size))
  const heard = Promise.all([take(stream, sizes.length), take(host, sizes.length)])
  await Promise.all(messages.flatMap((one) => [host.send(one), stream.send(one)]))

  for (const side of await heard) {
    expect(side.filter((one, at) => one.equals(messages[at]!))).toHaveLength(sizes.length)
  }
})

it('session forwarding buffers only a limited amount for a node that stops reading, and keeps serving other nodes', async () => {
  const { dial, host, leader, stream } = await startPair()
  await Promise.all([stream.send(Buffer.alloc(1)), host[Symbol.asyncIterator]().next()])

  const other = await dial()
  const { stream: toOther } = await leader.sessionAt(1)
  const heard = other[Symbol.asyncIterator]()
  let taken = 0
  for (let round = 0; round < 300; round++) {
    if (stream.offer(Buffer.alloc(100_000))) taken++

    await toOther.send(Buffer.from([round % 256]))
    expect((await heard.next()).value).toEqual(Buffer.from([round % 256]))
  }

  expect(taken).toBeGreaterThanOrEqual(32)
  expect(taken).toBeLessThan(150)
})

it("a standby coordinator leaves the authorization of nodes to the leader, and forwards the leader's errors unchanged", async () => {
  const { forwarding, host, standby, stream } = await startPair()
  const dial = await nodeAt(standby.address, 'stranger')
  await expect(dial().then(take)).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
    message: 'not enrolled',
    details: ['enroll it'],
  })
  stream.close(new KeelsonError('ABORTED', 'a newer session'))
  await expect(take(host)).rejects.toMatchObject({ code: 'ABORTED', message: 'a newer session' })
  expect(forwarding.sessionCount()).toBe(0)
})

it('the leader can tell whether a node disconnected or the standby coordinator that forwarded its session was lost', async () => {
  const { context, dial, forwarding, host, leader, stream } = await startPair()
  await dial()

  const second = await leader.sessionAt(1)
  host.close(new KeelsonError('CANCELLED', 'enough'))
  await vi.waitUntil(() => stream.signal.aborted, PATIENCE)
  expect([context.way!.isLost(), forwarding.sessionCount()]).toEqual([false, 1])
  await forwarding.stop()
  await vi.waitUntil(() => second.stream.signal.aborted, PATIENCE)
  expect(second.context.way!.isLost()).toBe(true)
})

it('a standby coordinator tells the leader when it is behind on reading messages from nodes', async () => {
  const { context, standby } = await startPair()
  standby.role.behindMs = 3_600_000
  await vi.waitUntil(() => context.way!.behindMs() > 3_600_000, PATIENCE)
  standby.role.behindMs = 0
  await vi.waitUntil(() => context.way!.behindMs() < 3_000, PATIENCE)
})

it.each(['another', 'itself'])(
  "a standby coordinator keeps a node's new connection waiting until there is a leader again (new leader: %s)",
  async (who) => {
    const { context, dial, host, leader, standby } = await startPair()
    const next = who === 'itself' ? standby : await startCoordinator()
    await leader.server.close(0)
    await expect(take(host)).rejects.toMatchObject({ code: 'CANCELLED' })

    const again = dial()
    await vi.waitUntil(() => standby.warnings.length > 0, PATIENCE)

    const leads = who === 'itself' ? { isLeading: true } : { leader: next.address }
    Object.assign(standby.role, { leader: undefined }, leads)
    await again
    expect((await next.sessionAt(0)).context.peer).toBe(context.peer)
  },
)

it('a standby coordinator refuses nodes with a warning after ten seconds without a usable leader', async () => {
  const [older, standby] = [await startCoordinator({ forwards: false }), await startCoordinator()]
  const fake = createFakeClock()
  standby.standBy(older.address, { clock: fake })
  await fake.advance(9_000)

  const refusal = (await nodeAt(standby.address))()
    .then(take)
    .catch((error: KeelsonError) => [error.code, fake.now() - began >= 1_000])

  const began = fake.now()
  await vi.waitUntil(() => standby.warnings.length > 0, PATIENCE)
  await fake.advance(1_200)
  expect(await refusal).toEqual(['UNAVAILABLE', true])
  expect(standby.warnings).toEqual([{ leader: older.address, problem: expect.any(String) }])
})

it('a standby coordinator does not forward agent sessions in a small cluster', async () => {
  const [leader, standby] = [await startCoordinator(), await startCoordinator()]
  standby.standBy(leader.address, { clock: createFakeClock(), isWanted: () => false })
  const dial = await nodeAt(standby.address)
  await expect(dial().then(take)).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  expect(leader.sessions).toEqual([])
})
