/** EnrollmentService: issues and renews the certificates of nodes. */

import type { EnrollmentServiceService, RenewCertificateResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext, ServiceHandlers } from '@keelson/shared/grpc'
import { certificateRevoked } from '@keelson/shared/model'
import {
  hashSecret,
  identityOf,
  type NodeRecord,
  parseJoinToken,
  secretMatches,
  signAgentCertificate,
  validityOf,
  verifiedRequestKey,
  verifyRenewal,
} from '@keelson/shared/pki'
import type { Keyring, NodeSessions } from '../../auth/authority/index.ts'
import { enrollNodeCommand, findNode, isRevoked } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { requireAgentCaller } from '../authorization.ts'
import type { CurrentTerm } from '../term.ts'

const FINGERPRINT = /^[0-9a-f]{64}$/

/** What the agents' services need. */
export interface AgentApiOptions {
  readonly current: CurrentTerm
  readonly keyring: Keyring
  readonly nodeSessions: NodeSessions
  readonly certificateValidForMs: number
  /** Raises UNAVAILABLE on a standby. */
  readonly checkLeading?: () => void
  /** Raises UNAVAILABLE while the store may have tokens that were deleted. */
  readonly checkTokensTrusted?: () => void
}

/** What a certificate for this node name must match; undefined if there is no such node. */
export function certificateOwner(state: StateView, node: string): NodeRecord | undefined {
  const meta = state.nodes.get(node)?.meta
  const { certificateGeneration } = state.hostKeys.get(node) ?? {}
  return meta && { uid: meta.uid, createdAt: meta.createdAt, certificateGeneration }
}

/** The calling node. A standby may not know a new CA yet, so it leaves refusals to the leader. */
export function callingNode({ checkLeading }: AgentApiOptions, context: CallContext): string {
  checkLeading?.()
  return requireAgentCaller(context)
}

/** EnrollmentService. */
export function enrollmentHandlers(
  options: AgentApiOptions,
): ServiceHandlers<typeof EnrollmentServiceService> {
  const { current, keyring } = options
  return {
    async enroll(request) {
      options.checkTokensTrusted?.()

      const { admission, pipeline } = current()
      const token = parseJoinToken(request.joinToken)
      if (request.machineKey.length < 32) {
        throw new KeelsonError('INVALID_ARGUMENT', 'machine_key must have at least 32 characters')
      }

      const command = enrollNodeCommand(admission, {
        node: request.node,
        labels: request.labels,
        joinTokenId: token.id,
        joinSecretSha256: hashSecret(token.secret),
        machineKeySha256: hashSecret(request.machineKey),
      })

      // Failed attempts are rate-limited only afterwards, so a guess must cost no real work.
      const known = pipeline.state.joinTokens.get(token.id)
      if (!known || !secretMatches(token.secret, known.secretSha256)) {
        throw new KeelsonError('UNAUTHENTICATED', 'the join token is not known')
      }

      // A bad request costs no use of the token.
      await verifiedRequestKey(request.csrPem)
      await pipeline.submit(command)

      const issued = await issue(options, request.node, request.csrPem, 'issuer')
      return { ...issued, clusterId: clusterIdOf(pipeline.state) }
    },

    async renewCertificate({ csrPem, machineKey }, context) {
      const node = callingNode(options, context)
      const { state } = current().pipeline
      // An attacker with the old CA's key can forge a certificate, but not the node key.
      if (machineKey === undefined || !state.authority.get('ca')?.next) {
        return issue(options, node, csrPem, 'server')
      }

      checkMachineKey(state, node, machineKey)
      return issue(options, node, csrPem, 'issuer')
    },

    async renewExpiredCertificate(request) {
      const { pipeline } = current()
      const { state } = pipeline
      const certificate = verifyRenewal(request, (await keyring.refresh(pipeline)).trusted)
      const whileValid = { now: () => validityOf(certificate).notAfter }
      const { node } = identityOf(certificate.raw, clusterIdOf(state), whileValid, (name) =>
        certificateOwner(state, name),
      )

      checkMachineKey(state, node, request.machineKey)
      return issue(options, node, request.csrPem, 'issuer')
    },

    async reportTrust({ trust }, context) {
      const node = callingNode(options, context)
      const { admission, pipeline } = current()
      const { issuer = '', trusted = [] } = trust ?? {}
      if (trusted.length > 2 || ![issuer, ...trusted].every((one) => FINGERPRINT.test(one))) {
        throw new KeelsonError('INVALID_ARGUMENT', 'trust: expected one or two CA fingerprints')
      }

      const report = { node, trust: { issuer, trusted } }
      await pipeline.submit(admission.plain('RecordNodeTrust', `node/${node}`, report))
      return {}
    },
  }
}

async function issue(
  { certificateValidForMs, current, keyring }: AgentApiOptions,
  node: string,
  csrPem: string,
  signer: 'issuer' | 'server',
): Promise<RenewCertificateResponse> {
  const { pipeline } = current()
  const { state } = pipeline
  if (isRevoked(state, node)) throw certificateRevoked(node)

  // Read before waiting, so that a concurrent revocation covers this certificate too.
  const request = {
    nodeName: node,
    nodeUid: findNode(state, node).meta.uid,
    generation: state.hostKeys.get(node)?.certificateGeneration,
    clusterId: clusterIdOf(state),
    validForMs: certificateValidForMs,
  }

  const authorities = await keyring.refresh(pipeline)
  const certificatePem = await signAgentCertificate(authorities[signer], csrPem, request)
  return { certificatePem, caPem: authorities.bundlePem }
}

function checkMachineKey(state: StateView, node: string, machineKey: string): void {
  const known = state.hostKeys.get(node)
  if (!known) throw new KeelsonError('PERMISSION_DENIED', `node "${node}" is not enrolled here`)

  if (!secretMatches(machineKey, known.machineKeySha256)) {
    throw new KeelsonError(
      'PERMISSION_DENIED',
      `node "${node}" enrolled with another machine.key`,
      {
        details: [
          `if the file was lost, run keelson node revoke ${node} and enroll the node again`,
        ],
      },
    )
  }
}

function clusterIdOf(state: StateView): string {
  return state.cluster.get('info')?.clusterId ?? ''
}
