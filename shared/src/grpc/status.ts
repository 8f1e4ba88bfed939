/**
 * Converts `KeelsonError`s to and from gRPC statuses. Code and message are gRPC's own; reason,
 * details and report go in the standard trailer, where clients in any language find them. Other
 * libraries' messages stay in the log, except a system error's name (ENOSPC), which operators need
 * and which reveals nothing.
 */

import { Metadata, type ServiceError, status } from '@grpc/grpc-js'
import { CODES, type Code, KeelsonError, type Reason } from '../errors/index.ts'
import { ErrorDetail, RpcStatus } from '../gen/keelson/v1/error.ts'
import type { Failure } from '../port/index.ts'
import { DEFAULT_TRAILER_BYTES, DETAIL_TYPE, fitStatus, type PublicStatus } from './trailers.ts'

const TRAILER = 'grpc-status-details-bin'
/** How the transport says that a call never reached a server, and that its connection broke. */
const UNSENT =
  /No connection established|Stream refused by server|^Name resolution failed|^Failed to parse DNS/

const BROKEN = /^(Call cancelled|Received RST_STREAM)/
/** How the transport, ours or an older server's, says that a message is over the limit. */
const TOO_LARGE = /message (larger than max|with a size larger than)/
const NAMES = new Map<number, Code>(
  Object.entries(CODES).map(([name, number]) => [number, name as Code]),
)

/** Encodes an error's structured report, whose content is opaque to this module. */
export interface ReportCodec {
  /** "type.googleapis.com/…" of the message. */
  readonly typeUrl: string
  encode(report: unknown): Uint8Array
  decode(bytes: Uint8Array): unknown
  /** The report with its lists cut to `maxItems`. Without it, large reports are dropped. */
  shorten?(report: unknown, maxItems: number): unknown
}

/** The client-visible part of an error, for any protocol. */
export function publicStatus(error: KeelsonError, reports?: ReportCodec): PublicStatus {
  const { details, reason = '', report } = outermost(error)
  return {
    code: CODES[error.code],
    message: publicMessage(error).toWellFormed(),
    detail: {
      reason,
      lines: details.map((line) => line.toWellFormed()),
      report: encodeReport(report, reports),
    },
  }
}

function encodeReport(report: unknown, reports: ReportCodec | undefined): ErrorDetail['report'] {
  if (report === undefined || !reports) return undefined
  return { typeUrl: reports.typeUrl, value: Buffer.from(reports.encode(report)) }
}

/** An error as a server answers it, in trailers of at most `limitBytes`. */
export function toServiceError(
  error: KeelsonError,
  reports?: ReportCodec,
  limitBytes: number = DEFAULT_TRAILER_BYTES,
): ServiceError {
  const status = publicStatus(error, reports)
  const { report } = outermost(error)
  const { bytes, message } = fitStatus(status, limitBytes, (maxItems) =>
    encodeReport(report && reports?.shorten?.(report, maxItems), reports),
  )

  const metadata = new Metadata()
  metadata.set(TRAILER, bytes)
  return Object.assign(new Error(status.message), { code: status.code, details: message, metadata })
}

/** The same for a port, which ends a call with it. */
export function toPortFailure(
  error: KeelsonError,
  reports?: ReportCodec,
  limitBytes?: number,
): Failure {
  const { code, details, metadata } = toServiceError(error, reports, limitBytes)
  return { code, details, trailers: metadata.toHttp2Headers() }
}

/** An error as a caller receives it; `address` is the server's. */
export function fromServiceError(
  error: ServiceError,
  address: string,
  reports?: ReportCodec,
): KeelsonError {
  const code = NAMES.get(error.code) ?? 'UNKNOWN'
  const detail = decodeStatus(error)
  if (detail === undefined) return localError(code, error, address)

  const report =
    detail.report && detail.report.typeUrl === reports?.typeUrl
      ? reports.decode(detail.report.value)
      : undefined

  return new KeelsonError(code, detail.message, {
    details: detail.lines,
    ...(detail.reason === '' ? {} : { reason: detail.reason as Reason }),
    ...(report === undefined ? {} : { report }),
  })
}

/**
 * Whether the server cannot have begun to act on the call, so that another may be asked: no
 * connection came about, or the server itself answered that it is not the one to ask.
 */
export function isSafeToRetryElsewhere(error: ServiceError): boolean {
  if (error.code !== status.UNAVAILABLE) return false

  const answer = decodeStatus(error)
  if (answer === undefined) return UNSENT.test(error.details)
  return answer.reason !== ('outcome-unknown' satisfies Reason)
}

/** Whether one of our servers sent the error, and not the transport. */
export function isFromServer(error: ServiceError): boolean {
  return decodeStatus(error) !== undefined
}

/** An error that the server did not send: the connection's, or this side's own. */
function localError(code: Code, error: ServiceError, address: string): KeelsonError {
  const said = error.details || error.message
  const cause = new Error(/Last error: (?:Error: )?(.*?)\. Resolution note/.exec(said)?.[1] ?? said)
  if (code === 'UNAVAILABLE' && /certificate|altnames/i.test(cause.message)) {
    return new KeelsonError(
      'UNAUTHENTICATED',
      `the server at ${address} cannot prove that it belongs to this cluster`,
      { cause },
    )
  }

  if (isSafeToRetryElsewhere(error)) {
    return new KeelsonError(code, `cannot reach ${address}`, { cause })
  }

  if (code === 'UNAVAILABLE' || BROKEN.test(said)) {
    return new KeelsonError(
      'UNAVAILABLE',
      `lost the connection to ${address} before it responded; the request may have been applied`,
      { cause },
    )
  }

  if (TOO_LARGE.test(said)) {
    return new KeelsonError(code, 'the request exceeds the message size limit', {
      details: ['split it into smaller requests'],
      cause,
    })
  }

  if (code === 'DEADLINE_EXCEEDED') {
    return new KeelsonError(code, `no answer from ${address} in time`, { cause })
  }

  return new KeelsonError(code, said)
}

/** The messages of the error and its causes, as far as they are ours. */
function publicMessage(error: KeelsonError): string {
  const messages: string[] = []
  let at: unknown = error
  for (; at instanceof KeelsonError && messages.length < 16; at = at.cause) {
    messages.push(at.message)
  }

  const code = at instanceof Error ? (at as { code?: unknown }).code : undefined
  const system = typeof code === 'string' && /^E[A-Z0-9]{2,}$/.test(code) ? ` (${code})` : ''
  return messages.join(': ') + system
}

/** Reason, details and report: the outermost error that has any of them knows best. */
function outermost(error: KeelsonError): KeelsonError {
  for (let at: unknown = error; at instanceof KeelsonError; at = at.cause) {
    if (at.reason !== undefined || at.details.length > 0 || at.report !== undefined) return at
  }

  return error
}

/** Message and detail of an error that one of our servers sent; undefined for any other. */
function decodeStatus(error: ServiceError): (ErrorDetail & { message: string }) | undefined {
  const [bytes] = error.metadata?.get(TRAILER) ?? []
  if (!Buffer.isBuffer(bytes)) return undefined

  try {
    const { message, details } = RpcStatus.decode(bytes)
    const detail = details.find(({ typeUrl }) => typeUrl === DETAIL_TYPE)
    return detail && { ...ErrorDetail.decode(detail.value), message }
  } catch {
    // An unreadable trailer comes from other software; the code and message are still useful.
    return undefined
  }
}
