/**
 * Carries the agent's session with the coordinator over gRPC. Messages are protobuf here and
 * nowhere else in the agent.
 */

import { createHash } from 'node:crypto'
import { AgentServiceService, type TrustNotice } from '@keelson/shared/agent-api'
import { agentMessageCodec, coordinatorMessageCodec } from '@keelson/shared/codec'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import {
  type AddressBook,
  type CertificateSource,
  type Channel,
  callUnary,
  createChannel,
  openSession,
} from '@keelson/shared/grpc'
import type { KeyPairPem } from '@keelson/shared/pki'
import type { NodeDriverDeps } from '../../reconcile/index.ts'
import type { SessionLink, SessionTransport } from '../session/index.ts'
import { forPreviousRelease } from './previous-release.ts'

/** What the transport shows when it connects. */
export interface CredentialSource {
  source(signal: AbortSignal): Promise<CertificateSource>
  disowned(): void
  follow(notice: TrustNotice): void
}

export interface GrpcTransportOptions {
  readonly node: string
  /** "host:port" of the coordinators. */
  readonly servers: readonly string[]
  readonly addressBook?: AddressBook
  readonly credentials: CredentialSource
}

/** A transport, and how to give its connections up. */
export interface GrpcTransport
  extends SessionTransport,
    Pick<NodeDriverDeps, 'readUpload' | 'writeExport' | 'pollImport' | 'pollStateFiles'> {
  close(): void
}

/** A transport to the coordinators of one cluster. */
export function createGrpcTransport(options: GrpcTransportOptions): GrpcTransport {
  const { addressBook, credentials } = options
  const servers = orderServersForNode(options)
  let channel: Channel | undefined
  let shown: KeyPairPem | undefined

  /** A connection shows the certificate it was made with, so a new certificate needs a new one. */
  function channelFor(source: CertificateSource): Channel {
    if (channel !== undefined && shown === source.current()) return channel

    channel?.close()
    shown = source.current()
    channel = createChannel({ addressBook, servers, certificates: source })
    return channel
  }

  function noted(error: unknown): unknown {
    if (isCode(error, 'PERMISSION_DENIED') || isCode(error, 'UNAUTHENTICATED')) {
      credentials.disowned()

      // The server's verdict on a certificate lasts as long as the connection.
      shown = undefined
    }

    return error
  }

  async function* incoming(session: AsyncIterable<SessionResponseOf>) {
    try {
      for await (const response of session) {
        // A newer coordinator may say things that this agent does not know yet.
        if (response.message === undefined) continue

        if (response.message.$case === 'trust') {
          credentials.follow(response.message.value)
        } else if (response.message.$case === 'coordinators') {
          addressBook?.learn(response.message.value.addresses)
        } else {
          yield coordinatorMessageCodec.read(response, 'message')
        }
      }
    } catch (error) {
      throw noted(error)
    }
  }

  return {
    async connect(signal): Promise<SessionLink> {
      const source = await credentials.source(signal)
      try {
        const session = await openSession(channelFor(source), AgentServiceService.session, {
          signal,
        })

        return {
          [Symbol.asyncIterator]: () => incoming(session),
          send: (message) => session.send(agentMessageCodec.write(forPreviousRelease(message))),
          close: () => session.close(new KeelsonError('CANCELLED', 'the agent closed the session')),
        }
      } catch (error) {
        throw noted(error)
      }
    },
    async readUpload(sha256, offsetBytes, signal) {
      const way = channelFor(await credentials.source(signal))
      const request = { sha256, offsetBytes: BigInt(offsetBytes) }
      const piece = await callUnary(way, AgentServiceService.readImageFile, request, { signal })
      return { data: piece.data, sizeBytes: Number(piece.sizeBytes) }
    },
    async writeExport(uid, { data, offsetBytes, sizeBytes }, signal) {
      const way = channelFor(await credentials.source(signal))
      const request = { uid, data, offsetBytes: BigInt(offsetBytes), sizeBytes: BigInt(sizeBytes) }

      // The call waits for the downloading client, which may be slow.
      const options = { signal, timeoutMs: 600_000 }
      const response = await callUnary(way, AgentServiceService.writeExport, request, options)
      return Number(response.receivedBytes)
    },
    async pollStateFiles(jobUid, last, signal) {
      const way = channelFor(await credentials.source(signal))
      const poll = { jobUid, answer: last && { ...last, data: Buffer.from(last.data) } }
      const options = { signal, timeoutMs: 60_000 }
      return (await callUnary(way, AgentServiceService.pollStateFiles, poll, options)).request
    },
    async pollImport(result, signal) {
      const way = channelFor(await credentials.source(signal))
      const options = { signal, timeoutMs: 60_000 }
      const poll = { result: result && { hashes: [], ...result } }
      const { write } = await callUnary(way, AgentServiceService.pollImport, poll, options)
      const range = write?.chunk ?? write?.hashedRange
      if (!write || !range) return undefined

      const { extents, lengthBytes, offsetBytes } = range
      return {
        id: write.id,
        session: write.session ?? '',
        isHashedOnly: !write.chunk,
        volumeUid: write.volumeUid,
        offsetBytes: Number(offsetBytes),
        lengthBytes: Number(lengthBytes),
        extents: extents.map((one) => ({ offsetBytes: Number(one.offsetBytes), data: one.data })),
      }
    },
    close() {
      channel?.close()
      channel = undefined
    },
  }
}

/**
 * Orders the coordinators differently for each node, regardless of the input order, to spread the
 * load.
 */
export function orderServersForNode({
  node,
  servers,
}: Omit<GrpcTransportOptions, 'credentials'>): string[] {
  const rankOf = (server: string) =>
    createHash('sha256').update(`${node} ${server}`).digest().readUInt32BE()

  return servers.toSorted((one, other) => rankOf(one) - rankOf(other))
}

type SessionResponseOf = Parameters<typeof coordinatorMessageCodec.read>[0]
