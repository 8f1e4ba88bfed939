/** AgentService: the gRPC sessions between node agents and the coordinator. */
import { AgentServiceService, type CoordinatorServiceService } from '@keelson/shared/api'
import { coordinatorMessageCodec } from '@keelson/shared/codec'
import type { Server, ServiceHandlers } from '@keelson/shared/grpc'
import type { Clock } from '@keelson/shared/runtime'
import { acceptForwardedSessions } from '../../nodes/forwarding/index.ts'
import { requireCoordinatorCaller } from '../authorization.ts'
import type { CurrentTerm } from '../term.ts'
import { type AgentApiOptions, callingNode } from './enrollment.ts'
import { createAgentMessageDecoder } from './message-decoder.ts'

/** AgentService, whose sessions get their messages as bytes. */
export const AGENT_SERVICE = {
  ...AgentServiceService,
  session: {
    ...AgentServiceService.session,
    requestSerialize: (bytes: Buffer) => bytes,
    requestDeserialize: (bytes: Buffer) => bytes,
  },
}

/** Agent messages older than this should already have been processed. */
const MOST_BEHIND_MS = 3_000

/** Handlers for direct agent sessions. */
export function agentHandlers(
  options: AgentApiOptions,
  { behindMs, turn }: Pick<Server, 'behindMs' | 'turn'>,
): ServiceHandlers<typeof AGENT_SERVICE> {
  return {
    async session(stream, context) {
      const node = callingNode(options, context)
      const { dispatcher } = options.current()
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

      using _registered = options.nodeSessions.add({
        node,
        offer: (notice) =>
          stream.offer(coordinatorMessageCodec.write({ type: 'trust', ...notice })),
        offerCoordinators: (addresses) =>
          stream.offer(coordinatorMessageCodec.write({ type: 'coordinators', addresses })),
        close: (error) => stream.close(error),
      })
      const read = createAgentMessageDecoder()
      try {
        await stream.each((bytes) => session.receive(read(bytes)))
      } finally {
        session.ended()
      }
    },
  }
}

/** Handlers for agent sessions that standby coordinators forward. */
export function forwardedHandlers(
  { clock, current }: { readonly clock: Clock; readonly current: CurrentTerm },
  server: Pick<Server, 'adopt'>,
): ServiceHandlers<typeof CoordinatorServiceService> {
  return {
    async forwardSessions(line, context) {
      requireCoordinatorCaller(context)
      current()
      await acceptForwardedSessions(line, server, clock)
    },
  }
}
