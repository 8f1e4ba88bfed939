import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { errorChain } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import type { DesiredTransfer } from '@keelson/shared/model'
import {
  createAuthority,
  createSigningRequest,
  loadAuthority,
  signAgentCertificate,
} from '@keelson/shared/pki'
import { systemClock as clock, systemRng as rng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createTlsTransport, type TransferTransport } from './index.ts'

const address = `127.${2 + (process.pid % 250)}.${(process.pid >> 8) % 250}.10`
const DATA = Buffer.alloc(8192, 'snapshot')
const authority = await loadAuthority(await createAuthority({ name: 'test', clock, rng }), {
  clock,
  rng,
})

function transferTo(node: string): DesiredTransfer {
  return {
    id: `to-${node}`,
    source: { node: 'n1', uid: 'uid-n1', address },
    target: { node, uid: `uid-${node}`, address },
    snapshotUids: [`for-${node}`],
    snapshotSizesBytes: [4096],
    replicated: node === 'n3',
  }
}

async function transportOf(nodeName: string): Promise<TransferTransport> {
  const { csrPem, privateKeyPem } = await createSigningRequest(nodeName)
  const request = { nodeName, nodeUid: `uid-${nodeName}`, clusterId: 'c1' }
  const certificatePem = await signAgentCertificate(authority, csrPem, request)
  const proof = {
    authorityPem: authority.certificatePem,
    certificatePem,
    clusterId: 'c1',
    privateKeyPem,
  }

  const runner = createLocalRunner({ clock })
  return createTlsTransport({
    address,
    proof: async () => proof,
    runner,
    clock,
    warn: (error) => expect.fail(errorChain(error)),
  })
}

describe('the TLS transport', () => {
  let directory: string
  let source: TransferTransport

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'keelson-transfer-'))
    await writeFile(join(directory, 'source'), DATA)
    source = await transportOf('n1')
    source.serve([transferTo('n2'), transferTo('n3')], {
      volumeDevice: () => expect.unreachable(),
      readSnapshot: (_, read) => read(join(directory, 'source')),
    })
  })
  afterAll(async () => {
    await source.stop()
    await rm(directory, { recursive: true })
  })

  /** The received data, or the error. */
  async function pull(node: string, transfer: DesiredTransfer, uid: string) {
    const device = join(directory, node)
    await writeFile(device, Buffer.alloc(DATA.length))
    const request = { transfer, uid, device, isThin: false, grow: () => expect.unreachable() }
    return (await transportOf(node)).pull(request, {}).then(() => readFile(device), errorChain)
  }

  it('copies the whole device of an unreplicated volume', async () => {
    expect(await pull('n2', transferTo('n2'), 'for-n2')).toEqual(DATA)
  })

  it('takes at least as long as the bandwidth limit requires', async () => {
    const startedAt = performance.now()
    const limited = { ...transferTo('n2'), bytesPerSecond: 4 * DATA.length }
    expect(await pull('n2', limited, 'for-n2')).toEqual(DATA)
    expect(performance.now() - startedAt).toBeGreaterThan(240)
  })

  it('leaves out the DRBD metadata of a replicated volume', async () => {
    expect(await pull('n3', transferTo('n3'), 'for-n3')).toEqual(Buffer.from(DATA).fill(0, 4096))
  })

  it.each([
    ['from a node that is the target of no transfer', 'n4', 'for-n2', 'has not accepted'],
    [
      'from the target node of a different transfer',
      'n3',
      'for-n2',
      'no transfer to-n2 to node n3',
    ],
    [
      'for a snapshot that is not part of the transfer',
      'n2',
      'for-n3',
      'not part of transfer to-n2',
    ],
  ])('refuses a request %s', async (_, node, uid, message) => {
    expect(await pull(node, transferTo('n2'), uid)).toContain(message)
  })
})
