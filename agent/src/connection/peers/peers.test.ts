import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { KeelsonError } from '@keelson/shared/errors'
import {
  type CertificateAuthority,
  createAuthority,
  createSigningRequest,
  loadAuthority,
  signAgentCertificate,
} from '@keelson/shared/pki'
import { systemClock as clock, systemRng as rng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  callPeer,
  listenForPeers,
  openPeerStream,
  type PeerCredentials,
  type PeerEndpoint,
  type PeerListener,
} from './index.ts'

const address = `127.${2 + (process.pid % 250)}.${(process.pid >> 8) % 250}.9`
const n2: PeerEndpoint = { node: 'n2', uid: 'uid-n2', address }
const { signal } = new AbortController()

describe('peer nodes', () => {
  let authority: CertificateAuthority
  let door: PeerListener
  let doorProof: Promise<PeerCredentials> | undefined
  const newAuthority = async () =>
    loadAuthority(await createAuthority({ name: 'test', clock, rng }), { clock, rng })

  async function proofOf(
    node: string,
    change: object = {},
    by = authority,
  ): Promise<PeerCredentials> {
    const { csrPem, privateKeyPem } = await createSigningRequest(node)
    const request = { nodeName: node, nodeUid: `uid-${node}`, clusterId: 'cluster-1', ...change }
    const certificatePem = await signAgentCertificate(by, csrPem, request)
    const { certificatePem: authorityPem } = authority
    return { authorityPem, certificatePem, clusterId: 'cluster-1', privateKeyPem }
  }

  const askAs = async (proof: Promise<PeerCredentials>, to = n2) =>
    callPeer(to, '/machines/web/take', { proof: await proof, clock, signal })

  beforeAll(async () => {
    authority = await newAuthority()
    door = await listenForPeers({
      address,
      proof: () => doorProof ?? proofOf('n2'),
      clock,
      uidOf: (node) => (node === 'n1' ? 'uid-n1' : undefined),
      async answer(node, path) {
        if (path.endsWith('/take')) return { node, path }
        throw new KeelsonError('NOT_FOUND', 'the VM is not on the target node')
      },
      connect: async () => ({
        stream: new PassThrough(),
        look(chunk) {
          if (chunk.includes('forbidden')) throw new Error('not here')
        },
      }),
    })
  })
  afterAll(() => door.close())

  it('exchange calls and streams, and pass errors to the caller', async () => {
    expect(await askAs(proofOf('n1'))).toEqual({ node: 'n1', path: '/machines/web/take' })
    const call = { proof: await proofOf('n1'), clock, signal }
    const refusal = { code: 'NOT_FOUND', message: 'n2: the VM is not on the target node' }
    await expect(callPeer(n2, '/machines/web/other', call)).rejects.toMatchObject(refusal)

    const never = () => Promise.reject(new KeelsonError('ABORTED', 'not after all'))
    await expect(callPeer(n2, '/machines/web/take', call, never)).rejects.toThrow('not after all')

    const way = await openPeerStream(n2, '/machines/web/libvirt', call)
    way.end('there and back')
    expect(await text(way)).toBe('there and back')
  })

  it('stay reachable during a CA rotation without reopening the listener, and reject the old CA afterward', async ({
    onTestFinished,
  }) => {
    onTestFinished(() => {
      doorProof = undefined
    })

    const next = await newAuthority()
    const both = authority.certificatePem + next.certificatePem
    const issued = async (node: string, by: CertificateAuthority, authorityPem: string) => ({
      ...(await proofOf(node, {}, by)),
      authorityPem,
    })

    doorProof = issued('n2', authority, both)
    expect(await askAs(issued('n1', next, both))).toMatchObject({ node: 'n1' })
    doorProof = issued('n2', next, both)
    expect(await askAs(issued('n1', authority, both))).toMatchObject({ node: 'n1' })
    doorProof = issued('n2', next, next.certificatePem)
    await expect(askAs(issued('n1', authority, both))).rejects.toThrow('n2 does not answer')
  })

  it('can stream more data than the read-ahead buffer holds, and do not forward data that the receiver forbids', async () => {
    const call = { proof: await proofOf('n1'), clock, signal }
    const way = await openPeerStream(n2, '/machines/web/libvirt', call)
    const much = 'memory'.repeat(2 ** 20)
    way.write(much)

    let back = ''
    for await (const chunk of way) {
      back += chunk
      if (back.length === much.length) way.write('forbidden')
    }

    expect(back === much).toBe(true)
  })

  it.each([
    ['an unexpected node', 'PERMISSION_DENIED', () => proofOf('n3')],
    [
      'a former node of the same name',
      'PERMISSION_DENIED',
      () => proofOf('n1', { nodeUid: 'old' }),
    ],
    ['a node of another cluster', 'UNAUTHENTICATED', () => proofOf('n1', { clusterId: 'other' })],
    [
      'a certificate from another CA',
      'UNAVAILABLE',
      async () => proofOf('n1', {}, await newAuthority()),
    ],
  ])('reject an unauthorized caller: %s', async (_, code, proof) => {
    await expect(askAs(proof())).rejects.toMatchObject({ code })
  })

  it('fail a call if the address is unreachable, or is answered by a node other than the intended peer', async () => {
    const wrong = { code: 'UNAUTHENTICATED', message: 'n2 answers at the address of n4' }
    await expect(askAs(proofOf('n1'), { ...n2, node: 'n4' })).rejects.toMatchObject(wrong)

    const old = { ...n2, uid: 'uid-before' }
    await expect(askAs(proofOf('n1'), old)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })

    const unreachable = { ...n2, address: address.replace(/9$/, '8') }
    await expect(askAs(proofOf('n1'), unreachable)).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  })
})
