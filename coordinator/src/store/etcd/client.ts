/** The etcd client: endpoint selection, authentication and error mapping. */
import { isIP } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { Client, credentials, Metadata } from '@grpc/grpc-js'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { AuthService, KVService } from '@keelson/shared/etcd-api'
import {
  type CallOptions,
  type Channel,
  type Connection,
  callUnary,
  channelOver,
  type DuplexMethod,
  transportLimits,
  type UnaryMethod,
} from '@keelson/shared/grpc'
import { hostOf } from '@keelson/shared/model'
import { createTlsCredentials, readSecret, type TlsFiles } from './credentials.ts'
import { type EndpointFacts, readEndpointFacts } from './endpoint-facts.ts'

/** The endpoints and credentials of an etcd cluster. */
export interface EtcdOptions {
  /** "host:port" of its members, at least one. */
  readonly endpoints: readonly string[]
  /** The prefix of all Keelson keys, which no other application may use; "/keelson" by default. */
  readonly prefix?: string
  /** Without an authority the connection is not encrypted. */
  readonly tls?: TlsFiles
  readonly user?: { readonly name: string; readonly passwordFile: string }
}

/** Calls to a cluster. Errors are KeelsonErrors. */
export interface EtcdClient {
  readonly prefix: string
  /** For a person. */
  readonly location: string
  call<Req, Res>(
    method: UnaryMethod<Req, Res>,
    request: Req,
    options?: Pick<CallOptions, 'signal' | 'timeoutMs'>,
  ): Promise<Res>
  /**
   * Sends one message, and gives what comes back until `signal` aborts. Ends with UNAVAILABLE also
   * when the member loses its leader; the next call begins with another member.
   */
  follow<Out, In>(
    method: DuplexMethod<Out, In>,
    request: Out,
    signal: AbortSignal,
  ): AsyncIterable<In>
  /** The same read-only call to every endpoint, with its answer or why there is none. */
  callEach<Req, Res>(
    method: UnaryMethod<Req, Res>,
    request: Req,
    timeoutMs?: number,
  ): Promise<readonly { readonly endpoint: string; readonly answer: Res | KeelsonError }[]>
  /** A call to one of the endpoints. */
  callAt<Req, Res>(
    endpoint: string,
    method: UnaryMethod<Req, Res>,
    request: Req,
    timeoutMs: number,
  ): Promise<Res>
  /** The quota and certificate of an endpoint's member; refreshed periodically. */
  factsOf(endpoint: string): Promise<EndpointFacts>
  close(): void
}

/** Etcd takes requests of 1.5 MiB, and answers with as much as it was asked for. */
const MESSAGE_BYTES = 64 * 1024 * 1024
/** A page of records comes while the one before is read, not 64 KiB in each round trip. */
const WINDOW_BYTES = 16 * 1024 * 1024
const TIMEOUT_MS = 2_500
/** An unreachable member must not cost the leader its lease. */
const CONNECT_TIMEOUT_MS = 1_000
const PROBE_RETRY_MS = 50

/** Quotas and certificates rarely change. */
const FACTS_MS = 600_000
const INSECURE = credentials.createInsecure()

/** Makes a client; it connects when first used. Raises INVALID_ARGUMENT for unreadable files. */
export async function createEtcdClient(options: EtcdOptions): Promise<EtcdClient> {
  const { endpoints, prefix = '/keelson', tls, user } = options
  const own = tls && (await createTlsCredentials(tls))
  const connections = endpoints.map((address) => ({
    address,
    client: new Client(address, own?.channelTo(hostOf(address)) ?? INSECURE, {
      ...transportLimits({ maxMessageBytes: MESSAGE_BYTES }),
      'grpc-node.flow_control_window': WINDOW_BYTES,
      'grpc.initial_reconnect_backoff_ms': 100,
      'grpc.max_reconnect_backoff_ms': 1_000,
      'grpc.enable_http_proxy': 0,
      'grpc.service_config_disable_resolution': 1,
      'grpc.use_local_subchannel_pool': 1,
      ...(isIP(hostOf(address)) && { 'grpc.ssl_target_name_override': 'etcd.invalid' }),
    }),
  }))

  const channel = channelOver(connections, { connectTimeoutMs: CONNECT_TIMEOUT_MS })
  const identity = createIdentity(channel, user)
  const cache = new Map<string, { at: number; facts: Promise<EndpointFacts> }>()

  const asUser = async <T>(act: (metadata: Record<string, string>) => Promise<T>): Promise<T> => {
    await own?.refresh()

    try {
      const metadata = await identity.metadata()
      try {
        return await act(metadata)
      } catch (error) {
        // Etcd has done nothing of what it refused for its token.
        if (!identity.isStale(error, metadata)) throw error
        return await act(await identity.metadata())
      }
    } catch (error) {
      throw explain(error, { user: user?.name, certificate: own?.problem() })
    }
  }

  return {
    prefix,
    location: `etcd ${endpoints.join(',')}${prefix}`,
    call: (method, request, { signal, timeoutMs = TIMEOUT_MS } = {}) =>
      asUser(async (metadata) => {
        const options = { metadata, timeoutMs, ...(signal && { signal }) }
        const first = channel.connections()[0]!
        try {
          return await callUnary(channel, method, request, options)
        } catch (error) {
          // A member that hangs would be asked again and again.
          if (isCode(error, 'DEADLINE_EXCEEDED') || isCode(error, 'UNAVAILABLE')) {
            channel.avoid(first)
          }

          throw error
        }
      }),
    callEach: (method, request, timeoutMs = CONNECT_TIMEOUT_MS) =>
      asUser((metadata) =>
        Promise.all(
          connections.map(async (connection) => ({
            endpoint: connection.address,
            answer: await probe(connection, method, request, { metadata, timeoutMs }),
          })),
        ),
      ),
    async *follow(method, request, signal) {
      await own?.refresh()
      const headers = await identity.metadata()
      signal.throwIfAborted()

      const connection = channel.connections()[0]!
      const metadata = new Metadata()
      for (const [name, value] of Object.entries({ ...headers, hasleader: 'true' })) {
        metadata.set(name, value)
      }

      const call = connection.client.makeBidiStreamRequest(
        method.path,
        method.requestSerialize,
        method.responseDeserialize,
        metadata,
      )

      // The loop below reports errors; an error event without a listener would end the process.
      call.on('error', () => undefined)

      const cancel = () => call.cancel()
      signal.addEventListener('abort', cancel, { once: true })

      try {
        call.write(request)
        yield* call
        throw new KeelsonError('UNAVAILABLE', `${connection.address} has ended the stream`)
      } catch (cause) {
        channel.avoid(connection)
        const known = KeelsonError.from(cause, 'UNAVAILABLE', `lost ${connection.address}`)
        identity.isStale(known, headers)
        throw known
      } finally {
        signal.removeEventListener('abort', cancel)
        cancel()
      }
    },
    callAt(endpoint, method, request, timeoutMs) {
      const chosen = connections.filter(({ address }) => address === endpoint)
      const only = channelOver(chosen, { connectTimeoutMs: CONNECT_TIMEOUT_MS })
      return asUser((metadata) => callUnary(only, method, request, { metadata, timeoutMs }))
    },
    async factsOf(endpoint) {
      const known = cache.get(endpoint)
      if (known && Date.now() - known.at < FACTS_MS) return known.facts

      const facts = readEndpointFacts(endpoint, own?.current(), CONNECT_TIMEOUT_MS)
      cache.set(endpoint, { at: Date.now(), facts })

      // A failed read that stayed in the cache would hide a nearly full database for minutes.
      if ((await facts).quotaBytes === undefined) cache.delete(endpoint)
      return facts
    },
    close: () => channel.close(),
  }
}

/**
 * Asks one member, and returns its answer or the error. A broken connection does not show that the
 * member is down, so the call is repeated until the timeout. A refused connection does show it.
 */
async function probe<Req, Res>(
  connection: Connection,
  method: UnaryMethod<Req, Res>,
  request: Req,
  { metadata, timeoutMs }: Required<Pick<CallOptions, 'metadata' | 'timeoutMs'>>,
): Promise<Res | KeelsonError> {
  const giveUpAt = Date.now() + timeoutMs

  for (;;) {
    const remainingMs = Math.max(1, giveUpAt - Date.now())
    const channel = channelOver([connection], { connectTimeoutMs: remainingMs })

    try {
      return await callUnary(channel, method, request, { metadata, timeoutMs: remainingMs })
    } catch (error) {
      // gRPC passes a socket's error code on only as text.
      const mayRecover = isTransientEtcdError(error) && !errorChain(error).includes('ECONNREFUSED')
      if (!mayRecover || Date.now() + PROBE_RETRY_MS >= giveUpAt) return KeelsonError.from(error)

      await delay(PROBE_RETRY_MS)
    }
  }
}

/**
 * A client whose reads any single member answers, even without quorum. They may be slightly stale.
 */
export function withLocalReads(client: EtcdClient): EtcdClient {
  return {
    ...client,
    call: (method, request, options) => {
      const isRange = (method as unknown) === KVService.range
      return client.call(method, isRange ? { ...request, serializable: true } : request, options)
    },
  }
}

function createIdentity(channel: Channel, user: EtcdOptions['user']) {
  let token: Promise<string> | undefined
  let current = ''

  const authenticate = async ({ name, passwordFile }: NonNullable<typeof user>) => {
    const password = (await readSecret(passwordFile)).toString('utf8').trim()
    const request = { name, password }
    return (await callUnary(channel, AuthService.authenticate, request, { timeoutMs: TIMEOUT_MS }))
      .token
  }

  return {
    async metadata(): Promise<Record<string, string>> {
      if (user === undefined) return {}

      token ??= authenticate(user)

      try {
        current = await token
        return { token: current }
      } catch (error) {
        token = undefined
        throw error
      }
    },
    /**
     * Whether a call was refused for the token it had; the next one gets another. A token lives for
     * minutes, and some kinds end with every change of etcd's users.
     */
    isStale(error: unknown, { token: used }: Record<string, string>): boolean {
      if (used === undefined || !STALE.test(errorChain(error))) return false

      // Others may have found out before, and have asked for the next one already.
      if (used === current) {
        token = undefined
        current = ''
      }

      return true
    },
  }
}

const STALE = /invalid auth token|revision of auth store is old/
const REFUSED = /authentication failed|user name is empty/
const FULL = /database space exceeded/

/** What etcd's errors mean for who runs the coordinator. */
function explain(
  error: unknown,
  { certificate, user }: Readonly<Record<'certificate' | 'user', string | undefined>>,
): unknown {
  const { code, message } = KeelsonError.from(error)
  // Etcd calls a user that it does not take an invalid argument.
  if (code === 'INVALID_ARGUMENT' && REFUSED.test(message)) {
    const who = user ? `user ${user} with this password` : 'anonymous clients'
    return new KeelsonError('UNAUTHENTICATED', `etcd denies access to ${who}`, { cause: error })
  }

  if (code === 'RESOURCE_EXHAUSTED' && FULL.test(message)) {
    return new KeelsonError(code, 'etcd has reached its space quota and rejects writes', {
      cause: error,
      details: [
        'compact, defragment, disarm: docs/how-to/install/high-availability.md#free-space-in-etcd',
      ],
    })
  }

  // The end of a connection does not say whose certificate it was for.
  if (certificate !== undefined && (isTransientEtcdError(error) || code === 'UNAUTHENTICATED')) {
    return new KeelsonError(
      'UNAVAILABLE',
      `the etcd client certificate is not usable: ${certificate}`,
      {
        cause: error,
        details: ['replace the certificate file; it is reloaded automatically'],
      },
    )
  }

  return error
}

/** Etcd is choosing a leader, a member is away, an answer was lost: it may work in a moment. */
export function isTransientEtcdError(error: unknown): boolean {
  return (['UNAVAILABLE', 'DEADLINE_EXCEEDED', 'CANCELLED', 'UNKNOWN'] as const).some((code) =>
    isCode(error, code),
  )
}
