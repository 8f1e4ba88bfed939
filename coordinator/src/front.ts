/** Opens the coordinator's network endpoints: the API and the optional metrics server. */

import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { assert, KeelsonError } from '@keelson/shared/errors'
import { REVISION_HEADER } from '@keelson/shared/grpc'
import { readPages } from '@keelson/shared/http'
import { followBundle } from './admin-context.ts'
import { type Health, serveApi } from './api/index.ts'
import type { Ask } from './aside/index.ts'
import {
  createClientTrust,
  createNodeSessions,
  type Keyring,
  openKeyring,
} from './authority/index.ts'
import { startAuthorityLoop } from './authority-loop.ts'
import { browserCertificate } from './browser-certificate.ts'
import { type DataDirectory, readProfileLibrary } from './config/index.ts'
import { listenerOf, type TermFor, takesRecalled } from './listener.ts'
import {
  type MetricsServer,
  type MetricsServerOptions,
  type MetricsSource,
  renderMetrics,
  serveMetrics,
} from './metrics/index.ts'
import type { Opener } from './opener.ts'
import { type Among, startAmongOthers } from './other-coordinators.ts'
import type { CoordinatorParts } from './parts.ts'
import type { ReadingHistory } from './readings/index.ts'
import { startRegistration } from './registration.ts'
import { addressOf, serverIdentity } from './server-identity.ts'
import type { StateView } from './state/index.ts'
import { openUploads } from './uploads/index.ts'
import { authenticate, authenticateForAll } from './users.ts'

/** Agents renew daily, and can also renew an expired certificate. */
const AGENT_CERTIFICATE_VALID_FOR_MS = 7 * 24 * 3600 * 1000
const STOP_GRACE_MS = 2_000
/** Hardware profiles that come with this program. */
const PROFILES = new URL('../../hardware-profiles/', import.meta.url)

/** The web console, as `console/build.ts` makes it. */
const CONSOLE = new URL('../../dist/console/', import.meta.url)

/** The open ports of a coordinator. */
export interface Front {
  readonly keyring: Keyring
  readonly health: Health
  readonly port: number
  /** Notes how long the start took, for those who ask. */
  noteStart(tookMs: number): void
  close(): Promise<void>
}

/** Opens the ports for the cluster in `state`. `termFor` selects the term that serves each call. */
export async function openFront(
  parts: CoordinatorParts,
  state: StateView,
  termFor: TermFor,
  {
    ask,
    leader,
    readings,
    recall,
    register,
    ...source
  }: Pick<MetricsSource, 'commits' | 'term'> &
    Pick<Opener, 'leader' | 'recall' | 'register'> & {
      readonly ask: Ask
      readonly readings: ReadingHistory
    },
): Promise<Front> {
  const { clock, data, options, rng, version } = parts
  const clusterId = state.cluster.get('info')?.clusterId
  const keys = state.authority.get('ca')
  assert(clusterId && keys, 'a term has a cluster and its authority')
  await checkOwner(data, clusterId)
  const keyring = await openKeyring(keys, { clock, rng })
  const caExpiresAt = () => keyring.current().expiresAt
  const clientTrust = createClientTrust()
  const nodeSessions = createNodeSessions()
  const identity = await serverIdentity(keyring, options, parts)
  await followBundle(keyring, parts)
  const trust = { certificates: identity.source, clientTrust, keyring }
  let among: Among | undefined
  let coordinators: readonly string[] = []
  const server = listenerOf(parts, trust, termFor, {
    clusterId,
    coordinators: () => coordinators,
    pages: await readPages(fileURLToPath(CONSOLE)),
    certificateFor: await browserCertificate(options, parts),
    divert: (head, lane, here) =>
      among?.forwarding ? among.forwarding.divert(head, lane, here) : here(),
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
    userOf: (token) => authenticate(termFor(), clock, token),
    library: await readProfileLibrary(PROFILES),
    caFingerprint: keyring.current().server.fingerprint,
    certificateValidForMs: AGENT_CERTIFICATE_VALID_FOR_MS,
    startMs: () => startMs,
    address: () => address,
  })
  const port = await server.listen()
  address = addressOf(options, port)
  const metrics = await offerMetrics(parts, {
    ...source,
    authorityExpiresAt: caExpiresAt,
    forwardedCount: () => among?.forwarding?.sessionCount() ?? 0,
    certificate: identity.source.current,
    onRefused: server.auditRefusal,
    authenticate: (token) => authenticateForAll(termFor(takesRecalled), clock, token),
  })
  among = startAmongOthers(parts, {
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
    startRegistration(parts, register, (addresses) => {
      coordinators = addresses
      nodeSessions.announce(addresses)
    })
  const authorityLoop = startAuthorityLoop(parts, {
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
      identity.renewal.timer?.cancel()
      await authorityLoop.stop()
      await registration?.stop()
      await among.stop()
      metrics?.close()
      await server.close(STOP_GRACE_MS)
    },
  }
}

/** Serves the Prometheus endpoint, if configured. */
async function offerMetrics(
  { log, options, version }: CoordinatorParts,
  source: Omit<MetricsSource, 'version'> &
    Pick<MetricsServerOptions, 'authenticate' | 'certificate' | 'onRefused'>,
): Promise<MetricsServer | undefined> {
  if (options.metricsListen === '') return undefined
  const server = await serveMetrics({
    ...source,
    listen: options.metricsListen,
    render: () => renderMetrics({ ...source, version }),
    onError: (err) => log.warn({ err }, 'the metrics cannot be read'),
  })
  log.info({ port: server.port }, 'serving metrics')
  return server
}

/** The directory belongs to one cluster for good. */
async function checkOwner(data: DataDirectory, clusterId: string): Promise<void> {
  if (data.clusterId === undefined) return data.remember(clusterId)
  if (data.clusterId !== clusterId)
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${data.path} belongs to cluster ${data.clusterId}, its store to ${clusterId}`,
    )
}
