/**
 * A client's TLS connections to a cluster's coordinators, always verified against the cluster CA.
 * They are tried in order, starting with the last one that responded.
 */

import { isIP } from 'node:net'
import { checkServerIdentity, createSecureContext, type SecureContext } from 'node:tls'
import * as grpc from '@grpc/grpc-js'
import { KeelsonError } from '../errors/index.ts'
import { bundleFingerprints, parseBundle } from '../pki/index.ts'
import type { AddressBook } from './address-book.ts'
import type { CertificateSource } from './certificates.ts'
import { type LimitOptions, transportLimits } from './limits.ts'
import type { ReportCodec } from './status.ts'

/** Header with the fingerprints of a client's CAs, by which a rotation finds outdated clients. */
export const TRUSTED_CAS_HEADER = 'keelson-trusted-cas'
/** A system-wide bundle would not fit in a header. Additions are usually at its end. */
const MAX_REPORTED_CAS = 4
/** A learned address may be unreachable from here, as behind NAT, and must not delay a failover. */
const LEARNED_CONNECT_TIMEOUT_MS = 1_000

/** Whom to call. */
interface ServersOptions extends LimitOptions {
  /** "host:port", at least one. */
  readonly servers: readonly string[]
  /** Makes the channel learn the other coordinators, and try them after `servers`. */
  readonly addressBook?: AddressBook | undefined
  /** How long to wait for one server's handshake before trying the next; 5 s by default. */
  readonly connectTimeoutMs?: number
  /**
   * Connects to the next server while one is slow to answer. Agents do not, because they would
   * multiply the handshakes that a busy coordinator has queued.
   */
  readonly racesConnections?: boolean
  /** Lets a standby forward calls. By default it refuses them, and the next server is tried. */
  readonly acceptsForwarding?: boolean
  /** Bearer token of a user. */
  readonly token?: string
  readonly reports?: ReportCodec
}

/**
 * The servers, CA and client identity. Users and anonymous clients have only the CA; an agent also
 * presents a certificate, and uses a renewed one from the next connection on.
 */
export type ChannelOptions = ServersOptions &
  ({ readonly authorityPem: string } | { readonly certificates: CertificateSource })

/** One server. */
export interface Connection {
  readonly address: string
  readonly client: grpc.Client
  /** Overrides the channel's timeout. */
  readonly connectTimeoutMs?: number
}

/** Servers to call. */
export interface Channel {
  /** In the order to try them. */
  connections(): readonly Connection[]
  /** Notes that this one answered, so that it is tried first. */
  prefer(connection: Connection): void
  /** Notes that this one does not serve, so that it is tried last. */
  avoid(connection: Connection): void
  readonly connectTimeoutMs: number
  readonly addressBook?: AddressBook
  readonly acceptsForwarding?: boolean
  readonly racesConnections?: boolean
  readonly reports: ReportCodec | undefined
  /** Cancels calls under way and closes every connection. */
  close(): void
}

/** Makes a channel; it connects when first used. Raises INVALID_ARGUMENT without a server. */
export function createChannel(options: ChannelOptions): Channel {
  const { acceptsForwarding = false, addressBook, connectTimeoutMs, reports } = options
  const connections = options.servers.map((address) => connection(address, options))
  const channel = {
    ...channelOver(connections, { connectTimeoutMs, reports }),
    acceptsForwarding,
    racesConnections: options.racesConnections ?? false,
  }

  return addressBook ? withLearned(channel, addressBook, options) : channel
}

function withLearned(channel: Channel, addressBook: AddressBook, options: ChannelOptions): Channel {
  let isClosed = false
  return {
    ...channel,
    addressBook,
    connections() {
      const wanted = [...options.servers, ...addressBook.learned()]
      for (const address of wanted) {
        if (!isClosed && !channel.connections().some((one) => one.address === address)) {
          // This appends the connection.
          channel.avoid({
            ...connection(address, options),
            connectTimeoutMs: LEARNED_CONNECT_TIMEOUT_MS,
          })
        }
      }

      return channel.connections().filter(({ address }) => wanted.includes(address))
    },
    close() {
      isClosed = true
      channel.close()
    },
  }
}

/** A channel over existing connections. Raises INVALID_ARGUMENT if there are none. */
export function channelOver(
  connections: readonly Connection[],
  options: {
    readonly connectTimeoutMs?: number | undefined
    readonly reports?: ReportCodec | undefined
  } = {},
): Channel {
  if (connections.length === 0) {
    throw new KeelsonError('INVALID_ARGUMENT', 'no coordinator address is configured')
  }

  let order = connections
  const others = (than: Connection) => order.filter((each) => each !== than)
  return {
    connections: () => order,
    prefer(answered) {
      if (order[0] !== answered) order = [answered, ...others(answered)]
    },
    avoid(failed) {
      order = [...others(failed), failed]
    },
    connectTimeoutMs: options.connectTimeoutMs ?? 5_000,
    reports: options.reports,
    close() {
      for (const { client } of order) client.close()
    },
  }
}

/** A channel that accepts any certificate, for a Talos node that has no CA yet. */
export function createUnverifiedChannel(address: string, limits: LimitOptions): Channel {
  const unverified = grpc.credentials.createSsl(null, null, null, { rejectUnauthorized: false })
  return channelOver([connectionWith(address, limits, () => unverified)])
}

function connection(address: string, options: ChannelOptions): Connection {
  return connectionWith(address, options, (host) => credentials(options, host))
}

function connectionWith(
  address: string,
  options: LimitOptions,
  credentialsFor: (host: string) => grpc.ChannelCredentials,
): Connection {
  const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? []
  if (!host || !(Number(port) >= 1 && Number(port) <= 65_535)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${JSON.stringify(address)} is not a valid address (host:port, with a port from 1 to 65535)`,
    )
  }

  const client = new grpc.Client(address, credentialsFor(host), {
    ...transportLimits(options),
    'grpc.initial_reconnect_backoff_ms': 200,
    'grpc.max_reconnect_backoff_ms': 2_000,
    // A coordinator is never behind the web proxy of the environment, nor configured by DNS.
    'grpc.enable_http_proxy': 0,
    'grpc.service_config_disable_resolution': 1,
    'grpc.use_local_subchannel_pool': 1,
    ...(isIP(host) ? { 'grpc.ssl_target_name_override': ADDRESS_NAME } : {}),
  })

  return { address, client }
}

/** TLS has no server name for a bare address, and Node warns about an address in its place. */
const ADDRESS_NAME = 'coordinator.invalid'

function credentials(options: ChannelOptions, host: string): grpc.ChannelCredentials {
  const { token } = options
  // The address itself is what the certificate must name, not the stand-in above.
  const verify: grpc.VerifyOptions = isIP(host)
    ? { checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate) }
    : {}

  const transport =
    'certificates' in options
      ? grpc.experimental.createCertificateProviderChannelCredentials(
          options.certificates.provider,
          options.certificates.provider,
          verify,
        )
      : grpc.credentials.createFromSecureContext(trusting(options.authorityPem), verify)
  if (token === undefined) return transport

  // The library would refuse it, too, and quote it.
  if (!/^[\x20-\x7e]+$/.test(token)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      'the token contains invalid characters; check that it was saved or pasted as plain text',
    )
  }

  const { authorityPem } = 'certificates' in options ? options.certificates : options
  const trusted = bundleFingerprints(authorityPem).slice(-MAX_REPORTED_CAS).join(' ')
  return grpc.credentials.combineChannelCredentials(
    transport,
    grpc.credentials.createFromMetadataGenerator((_, callback) => {
      const metadata = new grpc.Metadata()
      metadata.set('authorization', `Bearer ${token}`)
      metadata.set(TRUSTED_CAS_HEADER, trusted)
      callback(null, metadata)
    }),
  )
}

function trusting(authorityPem: string): SecureContext {
  try {
    // The TLS context would accept any text, and then trust no certificate.
    if (parseBundle(authorityPem).length === 0) throw new Error('no certificate found')
    return createSecureContext({ ca: authorityPem, minVersion: 'TLSv1.2' })
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', 'the configured CA is not a valid PEM certificate', {
      cause,
    })
  }
}
