/**
 * Creates the coordinator's API server, which authenticates callers and serves each from the
 * leader's live state or a standby's last known state.
 */
import { X509Certificate } from 'node:crypto'
import { PlacementReport } from '@keelson/shared/api'
import { placementReportCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import {
  type CallContext,
  type CertificateSource,
  createServer,
  LAST_KNOWN_HEADER,
  type ReportCodec,
  type Server,
  type ServerOptions,
  TRUSTED_CAS_HEADER,
} from '@keelson/shared/grpc'
import { createHttpApi, type HttpApiOptions } from '@keelson/shared/http'
import type { PlacementReport as Report } from '@keelson/shared/model'
import { findIssuer, identityOf, isCoordinatorCertificate } from '@keelson/shared/pki'
import {
  certificateOwner,
  clientAddress,
  createAnonymousLimit,
  createRateLimit,
  createRecorder,
  createRequestScreen,
  createTenantScheduler,
  forwardingHeaders,
  type Term,
  withIdempotencyKeys,
  withInterceptors,
} from '../api/index.ts'
import { authenticate } from '../auth/authentication.ts'
import type { ClientTrust, Keyring } from '../auth/authority/index.ts'
import type { CoordinatorDeps } from './dependencies.ts'
import { withFullDisk } from './full-disk.ts'
import type { LastKnownTerm } from './last-known-state.ts'
import type { Terms } from './terms.ts'

/** Agents send heartbeats and ping by themselves; this is for watchers that vanished. */
const SERVER_KEEPALIVE = { idleMs: 20_000, timeoutMs: 5_000 }

const reports: ReportCodec = {
  typeUrl: 'type.googleapis.com/keelson.v1.PlacementReport',
  encode: (report) => PlacementReport.encode(placementReportCodec.write(report as Report)).finish(),
  decode: (bytes) => placementReportCodec.read(PlacementReport.decode(bytes), 'report'),
  shorten: (report, maxItems) => shortReport(report as Report, maxItems),
}

/** The lists are ordered by relevance. */
function shortReport(
  { groups = [], nodes, parts = [], ...rest }: Report,
  maxItems: number,
): Report {
  return {
    ...rest,
    nodes: nodes.slice(0, maxItems),
    groups: groups.slice(0, maxItems),
    parts: parts.slice(0, maxItems).map((part) => shortReport(part, maxItems)),
  }
}

/** Selects the term from a request's headers. */
export type TermSelector = (header?: CallContext['header']) => Term

/** Serves the last known state only to callers that accept it. */
export function createTermSelector(
  terms: () => Terms | undefined,
  recall: LastKnownTerm,
  dataDirectory: string,
): TermSelector {
  return (header) => {
    try {
      const leading = terms()
      if (leading === undefined) {
        throw new KeelsonError('UNAVAILABLE', 'this coordinator is a standby, not the leader')
      }

      return leading.current()
    } catch (error) {
      const term = header?.(LAST_KNOWN_HEADER) === undefined ? undefined : recall()
      if (term === undefined) throw withFullDisk(error, dataDirectory)
      return term
    }
  }
}

/** For callers that accept the last known state. */
export const acceptsLastKnown = () => ''

interface ListenerTrust {
  readonly certificates: CertificateSource
  readonly clientTrust: ClientTrust
  readonly keyring: Keyring
  /** Raises UNAVAILABLE while the tokens of that term are not trusted. */
  readonly termForToken: TermSelector
}

/** A connection outlives its handshake, and a standby may not know of a retirement yet. */
function refuseRetiredCa(der: Uint8Array, keyring: Keyring): void {
  const { record, trusted } = keyring.current()
  if (record.rotated && !findIssuer(new X509Certificate(der), trusted)) {
    throw new KeelsonError('UNAUTHENTICATED', 'client certificate refused: its CA was retired')
  }
}

interface AuditedServer extends Server {
  /** Records a refusal on another port of this coordinator, and raises if it is rate-limited. */
  auditRefusal(call: Pick<CallContext, 'header' | 'method' | 'peer'>, error: unknown): void
}

/** Creates the server that authenticates users and agents. */
export function createApiListener(
  { clock, log, options, port, rng }: CoordinatorDeps,
  { certificates, clientTrust, keyring, termForToken }: ListenerTrust,
  termFor: TermSelector,
  web: Omit<HttpApiOptions, 'checkReady'> &
    Pick<ServerOptions, 'certificateFor' | 'coordinators' | 'divert'>,
): AuditedServer {
  const term = (): Term | undefined => termIfAny(termFor)
  const recorder = options.auditDays > 0 ? createRecorder({ clock, log, term }) : undefined

  const onLimited = (tenant = ''): void => {
    const counts = term()?.rateLimited
    counts?.set(tenant, (counts.get(tenant) ?? 0) + 1)
  }

  const limit = createRateLimit(clock, options.tenantRateLimit, onLimited)
  const scheduler = createTenantScheduler(clock, options.tenantRateLimit, onLimited)
  const limitAddress = createAnonymousLimit(clock, options.anonymousRateLimit, onLimited)
  const limitAnonymous = (call: Pick<CallContext, 'header' | 'peer'>): void =>
    limitAddress(clientAddress(call, term()?.pipeline.state))

  const auditRefusal: AuditedServer['auditRefusal'] = (call, error) => {
    recorder?.failed(recorder.begin({ ...call, identity: { kind: 'anonymous' } }, {}), error)

    // An agent must learn why its certificate is refused, so that it can enroll again.
    if (call.header('authorization') !== undefined) limitAnonymous(call)
  }

  function vouchFor(peer: string): Record<string, string> {
    const state = termIfAny(termFor, acceptsLastKnown)?.pipeline.state
    return state ? forwardingHeaders(state, peer) : {}
  }

  const server = createServer({
    listen: options.listen,
    keepalive: SERVER_KEEPALIVE,
    certificates,
    authenticator: {
      user(token, header) {
        const term = termForToken(header)
        const user = authenticate(term, clock, token)
        clientTrust.note(term.pipeline.state, token, header(TRUSTED_CAS_HEADER))
        return user
      },
      node(der) {
        refuseRetiredCa(der, keyring)
        if (isCoordinatorCertificate(der, web.clusterId, clock)) return { kind: 'coordinator' }

        // An agent goes on to the next coordinator at once if this one does not let it in.
        const { state } = termFor().pipeline
        return identityOf(der, web.clusterId, clock, (node) => certificateOwner(state, node))
      },
    },
    onUnauthenticated: auditRefusal,
    screen: createRequestScreen(() => termFor(), { limit, limitAnonymous, recorder, scheduler }),
    log,
    port,
    reports,
    rng,
    certificateFor: web.certificateFor,
    divert: web.divert,
    elsewhere: web.elsewhere,
    forwardingHeaders: vouchFor,
    coordinators: web.coordinators,
    web: createHttpApi({
      ...web,
      checkReady: () => void termFor(),
      forwardingHeaders: vouchFor,
    }),
  })

  const audited = withInterceptors(server, { limit, limitAnonymous, recorder, scheduler })
  return { ...withIdempotencyKeys(audited, () => termFor()), auditRefusal }
}

function termIfAny(termFor: TermSelector, header?: CallContext['header']): Term | undefined {
  try {
    return termFor(header)
  } catch {
    return undefined
  }
}
