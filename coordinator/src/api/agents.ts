/** EnrollmentService and AgentService: the border between hosts and the coordinator. */
import { AgentServiceService, type EnrollmentServiceService } from '@keelson/shared/api'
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
import { enrollNodeCommand, findNode } from '../kinds/index.ts'
import { agent } from './access.ts'
import { createAgentReader } from './agent-reader.ts'
import type { CurrentTerm } from './term.ts'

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
        throw new KeelsonError('INVALID_ARGUMENT', 'machine_key has less than 32 characters')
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

/** Its sessions. */
export function agentHandlers(
  current: CurrentTerm,
  { isBehind, turn }: Pick<Server, 'isBehind' | 'turn'>,
): ServiceHandlers<typeof AGENT_SERVICE> {
  return {
    async session(stream, context) {
      const node = agent(context)
      const { dispatcher } = current()
      const session = dispatcher.accept({
        node,
        address: context.peer.replace(/:\d+$/, ''),
        offer: (message) => stream.offer(coordinatorMessageCodec.write(message)),
        close: (error) => stream.close(error),
        turn,
        isBehind,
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
