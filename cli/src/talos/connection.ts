/** A connection to the API of one Talos node. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import {
  type Channel,
  callStream,
  callUnary,
  createCertificateSource,
  createChannel,
  createUnverifiedChannel,
  type StreamMethod,
  type UnaryMethod,
} from '@keelson/shared/grpc'
import { StateService } from '@keelson/shared/talos-api'
import { parse } from 'yaml'
import type { TalosTarget } from './config.ts'
import { asRecord, type Spec } from './spec.ts'

export interface TalosResource {
  readonly id: string
  readonly spec: Spec
}

/** The limits of calls. */
export interface TalosQueryOptions {
  /** For each call. */
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/** Calls throw Talos' errors. PERMISSION_DENIED names the role that is needed. */
export interface TalosConnection {
  call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    timeoutMs?: number,
  ): Promise<Response>
  collect<Request, Response>(
    method: StreamMethod<Request, Response>,
    request: Request,
  ): Promise<Response[]>
  list(namespace: string, type: string): Promise<TalosResource[]>
}

/** Servers reject pings unless they are configured to allow them. */
const KEEPALIVE = { idleMs: 300_000, timeoutMs: 10_000 }

/** Runs `act` on a new connection. Throws INVALID_ARGUMENT for unusable certificates. */
export async function withTalos<T>(
  { authorityPem, endpoints, identity, node }: TalosTarget,
  limits: TalosQueryOptions,
  act: (talos: TalosConnection) => Promise<T>,
): Promise<T> {
  const certificates = createCertificateSource(authorityPem, identity)
  const channel = createChannel({ servers: endpoints, certificates, keepalive: KEEPALIVE })
  const options = { ...limits, ...(node !== undefined && { metadata: { node } }) }
  return withChannel(channel, options, act)
}

/** The same for a node in maintenance mode, whose certificate is self-signed. */
export function withMaintenanceApi<T>(
  endpoint: string,
  limits: TalosQueryOptions,
  act: (talos: TalosConnection) => Promise<T>,
): Promise<T> {
  return withChannel(createUnverifiedChannel(endpoint, { keepalive: KEEPALIVE }), limits, act)
}

async function withChannel<T>(
  channel: Channel,
  options: TalosQueryOptions,
  act: (talos: TalosConnection) => Promise<T>,
): Promise<T> {
  const talos: TalosConnection = {
    call: (method, request, timeoutMs = options.timeoutMs) =>
      callUnary(channel, method, request, { ...options, timeoutMs }).catch(explainFailure),
    collect: (method, request) =>
      Array.fromAsync(callStream(channel, method, request, options)).catch(explainFailure),
    async list(namespace, type) {
      return (await talos.collect(StateService.list, { namespace, type })).map(({ resource }) => ({
        id: resource?.metadata?.id ?? '',
        // Without types, a serial number of digits stays a string.
        spec: asRecord(parse(resource?.spec?.yamlSpec ?? '', { schema: 'failsafe' })),
      }))
    },
  }

  try {
    return await act(talos)
  } finally {
    channel.close()
  }
}

/** Talos also answers PERMISSION_DENIED for a resource type that its version lacks. */
function explainFailure(error: unknown): never {
  // An endpoint that cannot reach the node looks like a lost connection to the endpoint.
  if (isCode(error, 'UNAVAILABLE') && error.message.startsWith('lost the connection')) {
    throw new KeelsonError('UNAVAILABLE', 'the node does not answer', { cause: error.cause })
  }

  if (!isCode(error, 'PERMISSION_DENIED')) throw error

  if (error.message.includes('is not supported')) {
    throw new KeelsonError('UNIMPLEMENTED', error.message)
  }

  throw new KeelsonError(
    'PERMISSION_DENIED',
    'the talosconfig needs the role os:reader to inspect a node, and os:admin to change or reboot it',
    { cause: error },
  )
}
