import { KeelsonError } from '@keelson/shared/errors'
import { createCertificateSource } from '@keelson/shared/grpc'
import { createSigningRequest, signAgentCertificate } from '@keelson/shared/pki'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { CLUSTER, startTestCoordinator, type TestCoordinator } from '../identity/fixture.ts'
import { createGrpcTransport, type GrpcTransport, orderServersForNode } from './grpc-transport.ts'

let coordinator: TestCoordinator
let transport: GrpcTransport
let disowned = 0
let source: ReturnType<typeof createCertificateSource>
const { signal } = new AbortController()

async function certificate() {
  const { csrPem, privateKeyPem } = await createSigningRequest('n1')
  const request = { nodeName: 'n1', clusterId: CLUSTER }
  const certificatePem = await signAgentCertificate(coordinator.authority, csrPem, request)
  return { certificatePem, privateKeyPem }
}

beforeEach(async () => {
  disowned = 0
  coordinator = await startTestCoordinator()
  source = createCertificateSource(coordinator.authority.certificatePem, await certificate())
  transport = createGrpcTransport({
    node: 'n1',
    servers: [coordinator.address],
    credentials: {
      source: async () => source,
      follow: () => undefined,
      disowned: () => disowned++,
    },
  })
})
afterEach(async () => {
  transport.close()
  await coordinator.close()
})

describe('the session over gRPC', () => {
  it('authenticates the node, and carries messages both ways', async () => {
    const link = await transport.connect(signal)
    await link.send({ type: 'heartbeat', ledgerGeneration: 7 })

    const { node, stream } = coordinator.sessions[0]!
    expect(node).toBe('n1')

    const said = await stream[Symbol.asyncIterator]().next()
    expect(said.value.message).toMatchObject({
      $case: 'heartbeat',
      value: { ledgerGeneration: 7n },
    })

    // What a newer coordinator might say comes first, and is passed over.
    await stream.send({ message: undefined })
    await stream.send({
      message: {
        $case: 'welcome',
        value: { clusterId: CLUSTER, heartbeatIntervalMs: 5, inventoryHashes: { cpu: 'x' } },
      },
    })

    const heard = await link[Symbol.asyncIterator]().next()
    expect(heard.value).toEqual({
      type: 'welcome',
      welcome: { clusterId: CLUSTER, heartbeatIntervalMs: 5, inventoryHashes: { cpu: 'x' } },
    })
    link.close()
  })

  it('is ended on the coordinator too when the agent closes the connection or aborts its signal', async () => {
    const first = await transport.connect(signal)
    const abort = new AbortController()
    await transport.connect(abort.signal)
    first.close()
    abort.abort(new KeelsonError('CANCELLED', 'enough'))
    await expect
      .poll(() => coordinator.sessions.map(({ stream }) => stream.signal.aborted))
      .toEqual([true, true])
  })

  it('notifies the credentials source when the coordinator rejects the node as unknown', async () => {
    coordinator.refuse = new KeelsonError('PERMISSION_DENIED', 'node "n1" is not enrolled here')

    const refusal = async () => {
      for await (const _ of await transport.connect(signal)) throw new Error('heard something')
    }

    await expect(refusal()).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
      message: 'node "n1" is not enrolled here',
    })
    expect(disowned).toBeGreaterThan(0)
  })

  it('opens a new connection to present a new certificate', async () => {
    await transport.connect(signal)
    await transport.connect(signal)
    source.replace(await certificate())
    await transport.connect(signal)

    const [first, second, third] = coordinator.sessions.map(({ peer }) => peer)
    expect(second).toBe(first)
    expect(third).not.toBe(first)
  })

  it('fails when no coordinator answers', async () => {
    await coordinator.close()
    await expect(transport.connect(signal)).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  })
})

it('nodes spread evenly over the possible orders of trying three coordinators, whatever order is configured', () => {
  const servers = ['a:7443', 'b:7443', 'c:7443']
  const orders = Array.from({ length: 3_000 }, (_, number) => {
    const node = `n${number}`
    const order = orderServersForNode({ node, servers })
    expect(orderServersForNode({ node, servers: servers.toReversed() })).toEqual(order)
    return order.join()
  })

  const counts = [...Map.groupBy(orders, String).values()].map(({ length }) => length)
  expect(counts.map((count) => Math.abs(count - 500) < 75)).toEqual(Array(6).fill(true))
})
