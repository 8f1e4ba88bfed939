/** The CLI's API client, which applies the user's timeout and cancellation to calls. */
import { PlacementReport } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import {
  type CallOptions,
  callStream,
  callUnary,
  createChannel,
  IDEMPOTENCY_KEY_HEADER,
  LAST_KNOWN_HEADER,
  openAddressBook,
  REVISION_HEADER,
  type ReportCodec,
  type StreamMethod,
  type UnaryMethod,
} from '@keelson/shared/grpc'
import type { Target } from '../context/index.ts'

/** What verbs call. All raise what the coordinator answers, and UNAVAILABLE without one. */
export interface Client {
  /** One answer, within the user's `--timeout` unless `timeoutMs` is given. */
  call<Req, Res>(method: UnaryMethod<Req, Res>, request: Req, timeoutMs?: number): Promise<Res>
  /** The same for a change that the key, if there is one, makes safe to repeat. */
  callOnce<Req, Res>(
    method: UnaryMethod<Req, Res>,
    request: Req,
    idempotencyKey: string | undefined,
  ): Promise<Res>
  /** Many answers, for as long as they come or until `signal` aborts. */
  stream<Req, Res>(
    method: StreamMethod<Req, Res>,
    request: Req,
    signal?: AbortSignal,
  ): AsyncIterable<Res>
  close(): void
}

/** How long to wait, and when to stop at once. */
export interface ClientOptions {
  /** For each call. */
  readonly timeoutMs: number
  readonly signal: AbortSignal
  /**
   * Set to accept a coordinator's last known state when there is no leader. Called once in that
   * case, with the age of the state.
   */
  readonly onRecall?: (warning: string) => void
}

/** How long a new leader is waited for before old answers are taken. */
const LEADER_MS = 3_000
/** The paths of the methods that change nothing. Only these can be asked twice. */
export const READS: RegExp = /\/(Get|List)\w*$/

/** Makes a client; it connects with its first call. */
export function createClient(target: Target, options: ClientOptions): Client {
  const { onRecall, signal, timeoutMs } = options
  const channel = createChannel({
    racesConnections: true,
    servers: target.servers,
    addressBook: openAddressBook(target.servers, target.addressBookPath),
    authorityPem: target.authorityPem,
    ...(target.token === undefined ? {} : { token: target.token }),
    connectTimeoutMs: Math.min(timeoutMs, 5_000),
    reports: placementReportJson,
  })

  let isTold = false

  const onHeaders: CallOptions['onHeaders'] = (header) => {
    const revision = header(REVISION_HEADER)
    if (isTold || revision === undefined) return

    isTold = true
    onRecall?.(`the cluster has no leader; showing the last known state, revision ${revision}`)
  }

  return {
    async call(method, request, timeoutMs = options.timeoutMs) {
      const isRead = READS.test(method.path) && channel.connections().length > 1
      const isPatient = !isRead || onRecall === undefined
      const firstMs = isPatient ? timeoutMs : Math.min(timeoutMs, LEADER_MS)
      try {
        return await callUnary(channel, method, request, { timeoutMs: firstMs, signal })
      } catch (error) {
        const isAlone = isCode(error, 'UNAVAILABLE') || isCode(error, 'DEADLINE_EXCEEDED')
        if (!isRead || !isAlone) throw error
        if (isPatient) throw withHint(error as KeelsonError)

        const metadata = { [LAST_KNOWN_HEADER]: 'yes' }
        return callUnary(channel, method, request, { timeoutMs, signal, metadata, onHeaders })
      }
    },
    callOnce(method, request, key) {
      const metadata = key ? { [IDEMPOTENCY_KEY_HEADER]: key } : {}
      return callUnary(channel, method, request, { timeoutMs, signal, metadata })
    },
    stream: (method, request, until) =>
      callStream(channel, method, request, {
        signal: until ? AbortSignal.any([signal, until]) : signal,
      }),
    close: () => channel.close(),
  }
}

function withHint(error: KeelsonError): KeelsonError {
  const details = [
    ...error.details,
    "use --last-known to read a standby coordinator's last known state",
  ]

  return new KeelsonError(error.code, error.message, { details, cause: error.cause })
}

/** A refusal's report, as the JSON that `-o json` prints; its lines are for people already. */
export const placementReportJson: ReportCodec = {
  typeUrl: 'type.googleapis.com/keelson.v1.PlacementReport',
  encode: (report) => PlacementReport.encode(PlacementReport.fromJSON(report)).finish(),
  decode: (bytes) => PlacementReport.toJSON(PlacementReport.decode(bytes)),
}
