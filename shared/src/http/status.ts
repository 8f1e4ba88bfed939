/**
 * Converts errors to HTTP responses: the status that matches the gRPC code, and google.rpc.Status
 * as JSON.
 */
import * as api from '../api/index.ts'
import { type Code, KeelsonError } from '../errors/index.ts'
import { publicStatus, type ReportCodec } from '../grpc/index.ts'

/** An error of HTTP's own, whose status says more than its code. */
export class HttpError extends KeelsonError {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>

  constructor(
    status: number,
    code: Code,
    message: string,
    headers: Readonly<Record<string, string>> = {},
  ) {
    super(code, message)
    this.status = status
    this.headers = headers
  }
}

/** As google/rpc/code.proto has them. */
const STATUS: Readonly<Record<Code, number>> = {
  CANCELLED: 499,
  UNKNOWN: 500,
  INVALID_ARGUMENT: 400,
  DEADLINE_EXCEEDED: 504,
  NOT_FOUND: 404,
  ALREADY_EXISTS: 409,
  PERMISSION_DENIED: 403,
  RESOURCE_EXHAUSTED: 429,
  FAILED_PRECONDITION: 400,
  ABORTED: 409,
  OUT_OF_RANGE: 400,
  UNIMPLEMENTED: 501,
  INTERNAL: 500,
  UNAVAILABLE: 503,
  DATA_LOSS: 500,
  UNAUTHENTICATED: 401,
}

/** The status line and headers of an error. */
export function errorResponseHead(error: KeelsonError): Pick<HttpError, 'status' | 'headers'> {
  if (error instanceof HttpError) return error

  const headers: Record<string, string> =
    error.code === 'UNAUTHENTICATED' ? { 'www-authenticate': 'Bearer' } : {}

  return { status: STATUS[error.code], headers }
}

const DETAIL_TYPE = 'type.googleapis.com/keelson.v1.ErrorDetail'
const MESSAGES: Readonly<Record<string, unknown>> = { ...api }

/** The body of an error; as in all proto3 JSON, what is empty is left out. */
export function statusJson(error: KeelsonError, reports: ReportCodec | undefined): object {
  const { code, detail, message } = publicStatus(error, reports)
  const { lines, reason, report } = detail
  const said = {
    ...(reason !== '' && { reason }),
    ...(lines.length > 0 && { lines }),
    ...(report && { report: anyJson(report) }),
  }

  const hasDetail = Object.keys(said).length > 0
  return { code, message, ...(hasDetail && { details: [{ '@type': DETAIL_TYPE, ...said }] }) }
}

/** The generator writes the bytes of an Any; JSON has the fields of what is in it. */
function anyJson({ typeUrl, value }: { readonly typeUrl: string; readonly value: Uint8Array }) {
  const message = MESSAGES[typeUrl.slice(typeUrl.lastIndexOf('.') + 1)] as api.MessageFns<object>
  return { '@type': typeUrl, ...(message.toJSON(message.decode(value)) as object) }
}
