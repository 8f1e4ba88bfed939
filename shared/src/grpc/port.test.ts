import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { connect as connectTcp } from 'node:net'
import { connect as connectTls } from 'node:tls'
import * as grpc from '@grpc/grpc-js'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { HANDSHAKE_SLOT_TIMEOUT_MS, MAX_HANDSHAKES_PER_ADDRESS } from '../port/index.ts'
import { createCertificateSource } from './certificates.ts'
import { callUnary } from './client.ts'
import { createTestCluster, type TestCluster, type TestHandlers, TestService } from './fixture.ts'
import { adoptTransportLog } from './server.ts'

let cluster: TestCluster

beforeAll(async () => {
  cluster = await createTestCluster()
})

afterAll(() => cluster.close())

const whoAmI: TestHandlers = { say: async (_, { identity }) => identity }

describe('the TLS listener', () => {
  it('refuses plaintext and TLS older than 1.2', async () => {
    const { address } = await cluster.start(whoAmI)
    const plain = new grpc.Client(address, grpc.credentials.createInsecure())
    const failure = await new Promise<grpc.ServiceError | null>((resolve) => {
      const { path, requestSerialize, responseDeserialize } = TestService.say
      plain.makeUnaryRequest(path, requestSerialize, responseDeserialize, '', (error) =>
        resolve(error),
      )
    })

    plain.close()
    expect(failure?.code).toBe(grpc.status.UNAVAILABLE)

    const [host, port] = address.split(':')
    const old = connectTls({
      host: host ?? '',
      port: Number(port),
      ca: cluster.authority.certificatePem,
      minVersion: 'TLSv1',
      maxVersion: 'TLSv1.1',
      ciphers: 'ALL:@SECLEVEL=0',
    })

    const [error] = await once(old, 'error')
    expect(error.code).toMatch(/^ERR_SSL|ECONNRESET/)
  })

  it('disables session resumption, so every connection presents its certificate', async () => {
    const { address } = await cluster.start(whoAmI)
    const [host, port] = address.split(':')
    const to = { host: host!, port: Number(port), ca: cluster.authority.certificatePem }
    const first = connectTls({ ...to, ALPNProtocols: ['h2'] }).resume()
    const [session] = await once(first, 'session')
    const second = connectTls({ ...to, ALPNProtocols: ['h2'], session })
    await once(second, 'secureConnect')
    expect(second.isSessionReused()).toBe(false)
    for (const socket of [first, second]) socket.destroy()
  })

  it('delays a client whose address has too many stalled handshakes, until those handshakes time out', async () => {
    const { address } = await cluster.start(whoAmI)
    const [host, port] = address.split(':')
    const began = performance.now()
    const stalled = Array.from({ length: MAX_HANDSHAKES_PER_ADDRESS + 10 }, () =>
      connectTcp(Number(port), host),
    )

    // The first byte of a handshake.
    await Promise.all(stalled.map((one) => new Promise((sent) => one.write('\x16', sent))))
    await presented(address)
    expect(performance.now() - began).toBeGreaterThan(HANDSHAKE_SLOT_TIMEOUT_MS * 0.9)
    for (const socket of stalled) socket.destroy()
  })

  it('reports why it cannot listen', async () => {
    const { address } = await cluster.start(whoAmI)
    const refusals = [
      [address, 'another program is using this port (EADDRINUSE)'],
      ['192.0.2.1:0', 'this host does not have this address (EADDRNOTAVAIL)'],
      ['nobody.invalid:0', expect.stringContaining('nobody.invalid')],
      [':0', 'it names no address; 0.0.0.0 stands for all of them'],
    ]

    for (const [listen, message] of refusals) {
      await expect(cluster.start(whoAmI, { listen })).rejects.toMatchObject({
        code: 'FAILED_PRECONDITION',
        message: `cannot listen on ${listen}`,
        cause: { message },
      })
    }
  })

  it("redirects the gRPC library's transport errors to the Keelson log", () => {
    const complaints: unknown[] = []
    adoptTransportLog({ debug: (...entry: unknown[]) => void complaints.push(entry) })
    grpc.Metadata.fromHttp2Headers({ 'no name': 'x' })
    expect(complaints).toEqual([[{ transport: expect.stringContaining('no name') }, 'grpc']])
  })

  it('listens on every address that its hostname resolves to', async () => {
    const { address } = await cluster.start(whoAmI, { listen: 'localhost:0' })
    const port = address.split(':')[1]
    for (const { address: host } of await lookup('localhost', { all: true })) {
      const socket = connectTcp(Number(port), host)
      await once(socket, 'connect')
      socket.destroy()
    }
  })

  it('loads a new certificate without restarting or dropping connections', async () => {
    const authorityPem = cluster.authority.certificatePem
    const first = await cluster.serverCertificate()
    const certificates = createCertificateSource(authorityPem, first)
    const { address } = await cluster.start({ say: async (text) => text }, { certificates })
    const early = cluster.channel({ servers: [address] })
    await callUnary(early, TestService.say, 'before')

    const connection = early.connections()[0]?.client.getChannel()

    const second = await cluster.serverCertificate()
    certificates.replace(second)
    expect(await presented(address)).toBe(second.certificatePem)
    expect(await callUnary(early, TestService.say, 'after')).toBe('after')
    expect(connection?.getConnectivityState(false)).toBe(grpc.connectivityState.READY)

    const late = cluster.channel({ servers: [address] })
    expect(await callUnary(late, TestService.say, 'new')).toBe('new')

    const mixed = { ...first, privateKeyPem: second.privateKeyPem }
    expect(() => certificates.replace(mixed)).toThrow(/unusable certificate/)
    expect(await presented(address)).toBe(second.certificatePem)
  })

  it('selects another certificate by SNI', async () => {
    const other = await cluster.serverCertificate({ dns: ['console.example'] })
    const certificateFor = (name: string) => (name === 'console.example' ? other : undefined)
    const { address } = await cluster.start(whoAmI, { certificateFor })
    expect(await presented(address, 'console.example')).toBe(other.certificatePem)
    expect(await presented(address, 'localhost')).not.toBe(other.certificatePem)
  })

  it("sees a renewed agent certificate on the agent's next connection", async () => {
    const { server, address } = await cluster.start(whoAmI)
    const certificates = createCertificateSource(
      cluster.authority.certificatePem,
      await cluster.agentCertificate('n1'),
    )

    const channel = cluster.channel({ servers: [address], certificates })
    expect(await callUnary(channel, TestService.say, 'hi')).toMatchObject({ node: 'n1' })
    certificates.replace(await cluster.agentCertificate('n2'))
    expect(await callUnary(channel, TestService.say, 'hi')).toMatchObject({ node: 'n1' })
    await server.close(0)
    await cluster.start(whoAmI, { listen: address })
    expect(await callUnary(channel, TestService.say, 'hi')).toMatchObject({ node: 'n2' })
  })

  /** The chain a server presents, as PEM. */
  async function presented(address: string, servername = ''): Promise<string> {
    const [host, port] = address.split(':')
    const ca = cluster.authority.certificatePem
    const to = { host: host ?? '', port: Number(port), servername }
    const socket = connectTls({ ...to, ca, ALPNProtocols: ['h2'] })
    await once(socket, 'secureConnect')

    const leaf = socket.getPeerX509Certificate()?.toString()
    socket.destroy()
    return `${leaf}${ca}`
  }
})
