/**
 * The client library's `connect`, which takes explicit options or finds the cluster as the CLI
 * does.
 */

import { type Services, servicesOf } from '@keelson/shared/client'
import { KeelsonError } from '@keelson/shared/errors'
import { createChannel } from '@keelson/shared/grpc'
import { placementReportJson } from '../client/index.ts'
import { resolveTarget, type Target } from '../context/index.ts'
import { processTerminal } from '../terminal/index.ts'

/** Which cluster, as whom, and how patiently. What is left out comes from the context file. */
export interface ConnectOptions {
  /** "host:port" of the coordinators, in the order to try them. */
  readonly servers?: readonly string[]
  /** PEM of the cluster's own authority. */
  readonly authority?: string
  /** Bearer token of the user. */
  readonly token?: string
  /** Path of the context file; without it the one that the command line takes. */
  readonly configFile?: string
  /** The name of a context in the file. Default: the current context. */
  readonly context?: string
  /** Applies to each call except streams. Default: 30 s. */
  readonly timeoutMs?: number
  /** Called when a watch loses its coordinator. The watch continues on the next one, or waits. */
  readonly onInterruption?: (error: KeelsonError) => void
}

/**
 * The API of a cluster. A call raises a `KeelsonError`. One that a coordinator cannot have begun
 * goes to the next coordinator, and a watch goes on there where it was.
 */
export interface Keelson extends Services, Disposable {
  /** Cancels what is under way and lets the process end. */
  close(): void
}

/**
 * Finds the cluster; the first call connects. Raises INVALID_ARGUMENT if there is neither a context
 * file nor enough in `options`.
 */
export async function connect(options: ConnectOptions = {}): Promise<Keelson> {
  const { authorityPem, servers, token, warnings } = await targetOf(options)
  for (const warning of warnings) process.emitWarning(warning, 'KeelsonWarning')
  const channel = createChannel({
    racesConnections: true,
    servers,
    authorityPem,
    // With several addresses, calling the leader directly saves a hop.
    acceptsForwarding: servers.length === 1,
    reports: placementReportJson,
    ...(token !== undefined && { token }),
  })

  const close = () => channel.close()
  const services = servicesOf({
    channel,
    timeoutMs: options.timeoutMs ?? 30_000,
    onInterruption: (error) => options.onInterruption?.(error),
  })

  return { ...services, close, [Symbol.dispose]: close }
}

async function targetOf(options: ConnectOptions): Promise<Target> {
  const { authority, configFile, context, servers, token } = options
  if (servers && authority) {
    return { servers, authorityPem: authority, ...(token && { token }), warnings: [] }
  }

  const terminal = processTerminal(new AbortController().signal)
  const env = { ...terminal.env, ...(configFile && { KEELSON_CONFIG: configFile }) }
  const flags = { context, server: servers?.join(','), token }
  try {
    const target = await resolveTarget(flags, { ...terminal, env })
    return authority ? { ...target, authorityPem: authority } : target
  } catch (error) {
    const { code, details, message } = KeelsonError.from(error)
    // Its hints are about flags, which a program has not.
    const hints = details.some((line) => line.includes('--')) ? [HINT] : details
    throw new KeelsonError(code, message, { details: hints, cause: error })
  }
}

const HINT = 'pass the options servers, authority and token, or a context file'
