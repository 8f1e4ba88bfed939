/** EnrollmentService and AgentService: the border between hosts and the coordinator. */
import {
  AgentServiceService,
  type CoordinatorServiceService,
  type EnrollmentServiceService,
} from '@keelson/shared/api'
import { coordinatorMessageCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { Server, ServiceHandlers } from '@keelson/shared/grpc'
import {
  type Authority,
  hashSecret,
  parseJoinToken,
  provenKey,
  signAgentCertificate,
} from '@keelson/shared/pki'
import type { Clock } from '@keelson/shared/runtime'
import { takeForwarded } from '../../forwarding/index.ts'
import { enrollNodeCommand, findNode } from '../../kinds/index.ts'
import { agent, coordinator } from '../access.ts'
import type { CurrentTerm } from '../term.ts'
import { createAgentReader } from './message-decoder.ts'

/** What the agents' services need besides the term. */
export interface AgentApiOptions {
  readonly current: CurrentTerm
  readonly authority: Authority
  readonly certificateValidForMs: number
}

/** EnrollmentService. */
export function enrollmentHandlers(
  options: AgentApiOptions,
): ServiceHandlers<typeof EnrollmentServiceService> {
  const { current, authority } = options
  const clusterId = () => current().pipeline.state.cluster.get('info')?.clusterId ?? ''
  const sign = (csrPem: string, nodeName: string) =>
    signAgentCertificate(authority, csrPem, {
      nodeName,
      nodeUid: findNode(current().pipeline.state, nodeName).meta.uid,
      clusterId: clusterId(),
      validForMs: options.certificateValidForMs,
    })

  return {
    async enroll(request) {
      const { admission, pipeline } = current()
      const token = parseJoinToken(request.joinToken)
      if (request.machineKey.length < 32)
        throw new KeelsonError('INVALID_ARGUMENT', 'machine_key must have at least 32 characters')
      const command = enrollNodeCommand(admission, {
        node: request.node,
        labels: request.labels,
        joinTokenId: token.id,
        joinSecretSha256: hashSecret(token.secret),
        machineKeySha256: hashSecret(request.machineKey),
      })
      // A bad request costs no use of the token.
      await provenKey(request.csrPem)
      await pipeline.submit(command)
      const certificatePem = await sign(request.csrPem, request.node)
      return { certificatePem, caPem: authority.certificatePem, clusterId: clusterId() }
    },

    async renewCertificate({ csrPem }, context) {
      const node = agent(context)
      return { certificatePem: await sign(csrPem, node), caPem: authority.certificatePem }
    },
  }
}

/** AgentService, whose sessions get their messages as bytes. */
export const AGENT_SERVICE = {
  ...AgentServiceService,
  session: {
    ...AgentServiceService.session,
    requestSerialize: (bytes: Buffer) => bytes,
    requestDeserialize: (bytes: Buffer) => bytes,
  },
}

/** What hosts said longer ago than this should have been heard. */
const MOST_BEHIND_MS = 3_000

/** Its sessions. */
export function agentHandlers(
  current: CurrentTerm,
  { behindMs, turn }: Pick<Server, 'behindMs' | 'turn'>,
): ServiceHandlers<typeof AGENT_SERVICE> {
  return {
    async session(stream, context) {
      const node = agent(context)
      const { dispatcher } = current()
      const { way } = context
      const session = dispatcher.accept({
        node,
        address: context.peer.replace(/:\d+$/, ''),
        offer: (message) => stream.offer(coordinatorMessageCodec.write(message)),
        close: (error) => stream.close(error),
        turn,
        isBehind: () => (way ? way.behindMs() : behindMs()) > MOST_BEHIND_MS,
        isCutOff: way?.isLost,
      })
      const read = createAgentReader()
      try {
        await stream.each((bytes) => session.receive(read(bytes)))
      } finally {
        session.ended()
      }
    },
  }
}

/** The sessions that hosts have with standbys. */
export function forwardedHandlers(
  { clock, current }: { readonly clock: Clock; readonly current: CurrentTerm },
  server: Pick<Server, 'adopt'>,
): ServiceHandlers<typeof CoordinatorServiceService> {
  return {
    async forwardSessions(line, context) {
      coordinator(context)
      current()
      await takeForwarded(line, server, clock)
    },
  }
}
