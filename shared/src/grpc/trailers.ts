/** Fits an error into the trailers that a client accepts. */
import { ErrorDetail, RpcStatus } from '../gen/keelson/v1/error.ts'
import { shorten } from '../model/index.ts'

/** Request header with the size of error trailers that the client accepts, in bytes. */
export const TRAILER_LIMIT_HEADER = 'keelson-max-trailer-bytes'
/** Stock clients refuse more than this. */
export const DEFAULT_TRAILER_BYTES = 8 * 1024
/** HTTP/2 in Node.js refuses header blocks of 64 KiB. */
export const MAX_TRAILER_BYTES = 48 * 1024
/** Type of the one detail in a status. */
export const DETAIL_TYPE = 'type.googleapis.com/keelson.v1.ErrorDetail'

/** Header names, the other headers, and the 32 bytes that HTTP/2 counts for each. */
const OVERHEAD_BYTES = 640
/** List lengths to try in a report that is too large. */
const REPORT_ITEMS = [20, 10, 3, 1, 0]

/** The client-visible part of an error, in the API's terms. */
export interface PublicStatus {
  /** gRPC's number of the code. */
  readonly code: number
  readonly message: string
  readonly detail: ErrorDetail
}

/** Encodes the error's report with at most so many items in each list. */
type ShortReport = (maxItems: number) => ErrorDetail['report']

/** The limit for a call with this value of `TRAILER_LIMIT_HEADER`. */
export function trailerLimit(header: string | undefined): number {
  return Math.min(Math.max(Number(header) || 0, DEFAULT_TRAILER_BYTES), MAX_TRAILER_BYTES)
}

/**
 * The values of grpc-message and grpc-status-details-bin. Both have the same message, because
 * client libraries reject details that disagree with it.
 */
export function fitStatus(
  status: PublicStatus,
  limitBytes: number,
  shortReport: ShortReport,
): { readonly message: string; readonly bytes: Buffer } {
  let { message } = status
  let bytes = encode(status)
  const versions = shorterVersions(status, bytes.length, shortReport)
  while (encodedSize(message, bytes) > limitBytes) {
    const { value } = versions.next()
    if (!value) break

    message = value.message
    bytes = encode(value)
  }

  return { message, bytes }
}

function encodedSize(message: string, bytes: Buffer): number {
  return OVERHEAD_BYTES + encodeURI(message).length + 4 * Math.ceil(bytes.length / 3)
}

/** Gives up the report's lists first, then the report, then text. */
function* shorterVersions(
  { code, detail, message }: PublicStatus,
  fullBytes: number,
  shortReport: ShortReport,
): Generator<PublicStatus, undefined> {
  const note = `(shortened: ${fullBytes} bytes do not fit into an error)`
  for (const maxItems of REPORT_ITEMS) {
    const lines = [...detail.lines, note]
    yield { code, message, detail: { ...detail, lines, report: shortReport(maxItems) } }
  }

  for (let count = 20; count >= 0; count--) {
    const lines = [...detail.lines.slice(0, count).map((line) => shorten(line, 300)), note]
    const short = shorten(message, 400 + 80 * count)
    yield { code, message: short, detail: { ...detail, lines, report: undefined } }
  }
}

function encode({ code, detail, message }: PublicStatus): Buffer {
  const details = [
    { typeUrl: DETAIL_TYPE, value: Buffer.from(ErrorDetail.encode(detail).finish()) },
  ]

  return Buffer.from(RpcStatus.encode({ code, message, details }).finish())
}
