/** Opens the coordinator's network endpoints: the API and the optional metrics server. */

import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { assert, KeelsonError } from '@keelson/shared/errors'
import { REVISION_HEADER } from '@keelson/shared/grpc'
import { loadStaticFiles } from '@keelson/shared/http'
import { type Health, serveApi } from '../api/index.ts'
import { authenticate, authenticateClusterWide } from '../auth/authentication.ts'
import {
  createClientTrust,
  createNodeSessions,
  type Keyring,
  openKeyring,
} from '../auth/authority/index.ts'
import { loadBrowserCertificate } from '../auth/browser-certificate.ts'
import { advertisedAddress, serverIdentity } from '../auth/server-identity.ts'
import { type DataDirectory, readProfileLibrary } from '../config/index.ts'
import type { RunPlacementQuery } from '../placement-worker/index.ts'
import type { StateView } from '../state/index.ts'
import { DEFAULT_LEASE_MS } from '../store/index.ts'
import { openUploads } from '../store/uploads/index.ts'
import {
  type MetricsServer,
  type MetricsServerOptions,
  type MetricsSource,
  renderMetrics,
  type ScrapeTracker,
  serveMetrics,
} from '../telemetry/metrics/index.ts'
import type { MetricsHistory } from '../telemetry/metrics-history/index.ts'
import { syncContextCaBundle } from './admin-context.ts'
import { startCaRotationLoop } from './ca-rotation-loop.ts'
import { startCatalogDownloads } from './catalog-downloads.ts'
import type { CoordinatorDeps } from './dependencies.ts'
import { acceptsLastKnown, createApiListener, type TermSelector } from './listener.ts'
import { startNotifications } from './notifications.ts'
import { type PeerTasks, startPeerTasks } from './peers.ts'
import { startRegistration } from './registration.ts'
import type { StoreOpener } from './store-opener.ts'
import { startTokenGate } from './token-gate.ts'

/** Agents renew daily, and can also renew an expired certificate. */
const AGENT_CERTIFICATE_VALID_FOR_MS = 7 * 24 * 3600 * 1000
const STOP_GRACE_MS = 2_000
/** Hardware profiles that come with this program. */
const PROFILES = new URL('../../../hardware-profiles/', import.meta.url)

/** The web console, as `console/build.ts` makes it. */
const CONSOLE = new URL('../../../dist/console/', import.meta.url)

/** The open ports of a coordinator. */
export interface CoordinatorEndpoints {
  readonly keyring: Keyring
  readonly health: Health
  readonly port: number
  /** Notes how long the start took, for those who ask. */
  noteStart(tookMs: number): void
  close(): Promise<void>
}

/** Opens the ports for the cluster in `state`. `termFor` selects the term that serves each call. */
export async function openEndpoints(
  deps: CoordinatorDeps,
  state: StateView,
  termFor: TermSelector,
  {
    ask,
    leader,
    readings,
    recall,
    register,
    ...source
  }: Pick<MetricsSource, 'commits' | 'term'> &
    Pick<ScrapeTracker, 'noteScrape'> &
    Pick<StoreOpener, 'leader' | 'recall' | 'register'> & {
      readonly ask: RunPlacementQuery
      readonly readings: MetricsHistory
    },
): Promise<CoordinatorEndpoints> {
  const { clock, data, options, rng, version } = deps
  const clusterId = state.cluster.get('info')?.clusterId
  const keys = state.authority.get('ca')
  assert(clusterId && keys, 'a term has a cluster and its authority')
  await checkOwner(data, clusterId)

  const keyring = await openKeyring(keys, { clock, rng })
  const caExpiresAt = () => keyring.current().expiresAt
  const clientTrust = createClientTrust()
  const nodeSessions = createNodeSessions()
  const identity = await serverIdentity(keyring, options, deps)
  await syncContextCaBundle(keyring, deps)

  const leaseMs = deps.leaseMs ?? DEFAULT_LEASE_MS
  const gate = startTokenGate({ clock, leader, leaseMs, term: source.term })

  const termForToken: TermSelector = (header) => {
    const term = termFor(header)
    gate.check(term)
    return term
  }

  const trust = { certificates: identity.source, clientTrust, keyring, termForToken }
  let among: PeerTasks | undefined
  let coordinators: readonly string[] = []
  const server = createApiListener(deps, trust, termFor, {
    clusterId,
    coordinators: () => coordinators,
    pages: await loadStaticFiles(fileURLToPath(CONSOLE)),
    certificateFor: await loadBrowserCertificate(options, deps),
    divert(head, stream, here) {
      if (head.headers.authorization) gate.hold(stream, here)
      else if (among?.forwarding) among.forwarding.divert(head, stream, here)
      else here()
    },
    elsewhere() {
      const address = leader()
      return address === undefined
        ? undefined
        : { address, authorityPem: keyring.current().bundlePem }
    },
  })

  let startMs = 0
  let address = ''
  const uploads = openUploads(join(data.path, 'images'))
  const health = serveApi(server, {
    current(context) {
      const term = termFor(context?.header)
      if (term.isRecalled) context?.tell(REVISION_HEADER, String(term.store.revision))
      return term
    },
    ask,
    keyring,
    clientTrust,
    nodeSessions,
    checkLeading: () => void termFor(),
    caExpiresAt,
    clock,
    readings,
    rng,
    version,
    uploads,
    userOf: (token) => authenticate(termForToken(), clock, token),
    checkTokensTrusted: () => void termForToken(),
    library: await readProfileLibrary(PROFILES),
    caFingerprint: keyring.current().server.fingerprint,
    certificateValidForMs: AGENT_CERTIFICATE_VALID_FOR_MS,
    startMs: () => startMs,
    address: () => address,
  })

  const port = await server.listen()
  address = advertisedAddress(options, port)

  const metrics = await offerMetrics(deps, {
    ...source,
    authorityExpiresAt: caExpiresAt,
    forwardedCount: () => among?.forwarding?.sessionCount() ?? 0,
    certificate: identity.source.current,
    onRefused: server.auditRefusal,
    authenticate: (token) => authenticateClusterWide(termForToken(acceptsLastKnown), clock, token),
  })

  among = startPeerTasks(deps, {
    address,
    keyring,
    clusterId,
    leader,
    readings,
    recall,
    termFor,
    uploads,
    behindMs: server.behindMs,
    isLeading: () => source.term() !== undefined,
  })

  const registration =
    register &&
    startRegistration(deps, register, (addresses) => {
      coordinators = addresses
      nodeSessions.announce(addresses)
    })

  const downloads = startCatalogDownloads(deps, uploads, source.term)
  const notifications = startNotifications(deps, source.term, caExpiresAt)
  const authorityLoop = startCaRotationLoop(deps, {
    keyring,
    nodeSessions,
    recall,
    term: source.term,
  })

  return {
    keyring,
    health,
    port,
    noteStart(tookMs) {
      startMs = tookMs
    },
    async close() {
      gate.stop()
      await identity.renewal.stop()
      await authorityLoop.stop()
      await downloads.stop()
      await notifications.stop()
      await registration?.stop()
      await among.stop()
      metrics?.close()
      await server.close(STOP_GRACE_MS)
    },
  }
}

/** Serves the Prometheus endpoint, if configured. */
async function offerMetrics(
  { log, options, version }: CoordinatorDeps,
  source: Omit<MetricsSource, 'version'> &
    Pick<ScrapeTracker, 'noteScrape'> &
    Pick<MetricsServerOptions, 'authenticate' | 'certificate' | 'onRefused'>,
): Promise<MetricsServer | undefined> {
  if (options.metricsListen === '') return undefined

  const server = await serveMetrics({
    ...source,
    listen: options.metricsListen,
    render() {
      source.noteScrape()
      return renderMetrics({ ...source, version })
    },
    onError: (err) => log.warn({ err }, 'the metrics cannot be read'),
  })

  log.info({ port: server.port }, 'serving metrics')
  return server
}

/** The directory belongs to one cluster for good. */
async function checkOwner(data: DataDirectory, clusterId: string): Promise<void> {
  if (data.clusterId === undefined) return data.remember(clusterId)

  if (data.clusterId !== clusterId) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${data.path} belongs to cluster ${data.clusterId}, its store to ${clusterId}`,
    )
  }
}
