/** The part of ClusterService for CA rotation and certificate revocation. */
import type { CaStatus, ClusterServiceService } from '@keelson/shared/api'
import { caStatusCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { CaCertificate } from '@keelson/shared/model'
import {
  authorityFingerprint,
  createAuthority,
  createUserToken,
  type KeyPairPem,
  validityOf,
} from '@keelson/shared/pki'
import type { Clock, Rng } from '@keelson/shared/runtime'
import {
  type ClientTrust,
  deriveAdminToken,
  deriveReplicationKey,
  findDerivedToken,
  type Keyring,
  type NodeSessions,
  trustedCaBundle,
} from '../../auth/authority/index.ts'
import { needsCaBackup, pendingNodes, revokedNodes } from '../../kinds/index.ts'
import {
  FIRST_SCHEMA_WITH_KEY_ROTATION,
  type StateView,
  storedSchemaVersions,
} from '../../state/index.ts'
import { requireReadAccess, requireWriteAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm, Term } from '../term.ts'

/** What the handlers need. */
export interface CertificateApiOptions {
  readonly current: CurrentTerm
  readonly clock: Clock
  readonly rng: Rng
  readonly keyring: Keyring
  readonly clientTrust: ClientTrust
  readonly nodeSessions: NodeSessions
}

export function certificateHandlers(
  options: CertificateApiOptions,
): ServiceHandlers<typeof ClusterServiceService> {
  const { clientTrust, clock, current, nodeSessions, rng } = options
  return {
    async getCaBundle(_request, context) {
      requireReadAccess(context)
      const { pipeline } = current()
      const bundlePem = trustedCaBundle(pipeline.state.authority.get('ca')!)
      await pipeline.settled()
      return { bundlePem }
    },

    async getCaStatus(_request, context) {
      requireWriteAccess(context)
      return { status: await statusOf(current(), options) }
    },

    async rotateCa({ archiveSecret, dryRun }, context) {
      const { submit, term } = authorizeMutation(current, context)
      if (archiveSecret !== undefined && !/^[0-9a-f]{64}$/.test(archiveSecret)) {
        throw new KeelsonError('INVALID_ARGUMENT', 'archive_secret must be 64 lowercase hex digits')
      }

      const { clusterId } = term.pipeline.state.cluster.get('info')!

      // Some TLS libraries look an issuer up by its name alone.
      const name = `Keelson ${clusterId.slice(0, 8)} ${rng.hex(4)}`
      const keys = await createAuthority({ clock, rng, name })
      const next = { ...keys, fingerprint: authorityFingerprint(keys.certificatePem) }
      if (!dryRun && archiveSecret === undefined) refuseWithoutSecret(term.pipeline.state)

      await submit('RotateCa', { next, archiveSecret, dryRun })
      return { status: await statusOf(term, options) }
    },

    async retireCa({ dryRun, ignoreClients, ignoreNodes }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { state } = term.pipeline
      const ca = state.authority.get('ca')!
      const joinTokenIds = [...state.joinTokens.values()]
        .filter(({ expiresAt }) => expiresAt > clock.now())
        .map(({ id }) => id)

      const token =
        ca.next && findDerivedToken(state)
          ? deriveAdminToken(ca.next, createUserToken(rng).id)
          : undefined

      await submit('RetireCa', {
        dryRun,
        ignoreNodes,
        pendingClients: ignoreClients ? [] : clientTrust.pending(state, clock.now()),
        replicationKey: deriveReplicationKey(ca),
        adminToken: token && { id: token.id, secretSha256: token.secretHash },
      })

      return { status: await statusOf(term, options), joinTokenIds }
    },

    async revokeNodeCertificate({ dryRun, node }, context) {
      await authorizeMutation(current, context).submit('RevokeNodeCertificate', { node, dryRun })
      if (!dryRun) nodeSessions.closeRevoked(node)
      return {}
    },
  }
}

/**
 * Under the present key, the archive would show the new CA to whoever has a leaked backup. Under a
 * key that the coordinator chose, nobody could read it if the store were lost before a backup.
 */
function refuseWithoutSecret(state: StateView): void {
  const { written } = storedSchemaVersions(state.cluster.get('info'))
  if (state.authority.get('ca')!.next || written < FIRST_SCHEMA_WITH_KEY_ROTATION) return

  throw new KeelsonError(
    'INVALID_ARGUMENT',
    'a CA rotation needs a new key for the state archive',
    {
      details: [
        'run "keelson cluster ca rotate" with the CLI of 0.6.0 or later, which saves that key',
        'through the API, save 32 random bytes first, and pass them in hex as archive_secret',
      ],
    },
  )
}

/** Resolves once the status is durable and this coordinator acts on it. */
async function statusOf(
  { pipeline }: Term,
  { clientTrust, clock, keyring }: CertificateApiOptions,
): Promise<CaStatus> {
  const { state } = pipeline
  const ca = state.authority.get('ca')!
  const status = caStatusCodec.write({
    stage: ca.next?.stage ?? 'Stable',
    current: publicPart(ca),
    ...(ca.next && { next: publicPart(ca.next) }),
    pendingNodes: pendingNodes(state),
    pendingClients: clientTrust.pending(state, clock.now()),
    needsBackup: needsCaBackup(state),
    revokedNodes: revokedNodes(state),
  })

  await pipeline.settled()
  await keyring.refresh(pipeline)
  return status
}

function publicPart({ certificatePem }: KeyPairPem): CaCertificate {
  return {
    fingerprint: authorityFingerprint(certificatePem),
    expiresAt: validityOf(certificatePem).notAfter,
  }
}
