/**
 * The gRPC handlers for node power control: the methods for users, and the stream to each
 * `keelson-fencer` process, which contacts the BMCs.
 */

import type { FencerServiceService, NodeServiceService } from '@keelson/shared/api'
import {
  bmcCommandCodec,
  bmcResultCodec,
  fencerHelloCodec,
  nodePowerActionCodec,
  required,
} from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { checkName } from '@keelson/shared/model'
import { controlPlaneBlockers, findNode, isOnline, nodes, whyNotReboot } from '../../kinds/index.ts'
import type { FencerSession } from '../../nodes/power/index.ts'
import { requireReadAccess, requireWriteAccess } from '../authorization.ts'
import { readControlPlane } from '../control-plane.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentRecord } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'

/** The power methods of NodeService. */
export function powerHandlers(
  current: CurrentTerm,
): Pick<ServiceHandlers<typeof NodeServiceService>, 'checkNodePower' | 'setNodePower'> {
  return {
    async checkNodePower({ name }, context) {
      requireReadAccess(context)
      const term = current()
      await term.power.check(name)

      const node = presentRecord(term, nodes, findNode(term.pipeline.state, name))
      await term.pipeline.settled()
      return { node, connectedFencers: term.power.connectedFencers(name) }
    },

    async setNodePower(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const { dryRun, force, name } = request
      const { state } = term.pipeline
      const action = nodePowerActionCodec.read(request.action, 'action')
      const isDisruptive = action !== 'On' && isOnline(state, name)
      const warnings = isDisruptive
        ? [
            ...whyNotReboot(state, name),
            ...controlPlaneBlockers(state, await readControlPlane(term), name),
          ]
        : []

      await term.power.change({ node: name, action, actor, force, dryRun }, term.admission)

      const node = presentRecord(term, nodes, findNode(state, name))
      await term.pipeline.settled()
      return { node, warnings }
    },
  }
}

/** FencerService. */
export function fencerHandlers(current: CurrentTerm): ServiceHandlers<typeof FencerServiceService> {
  return {
    async serveBmcs(stream, context) {
      requireWriteAccess(context)
      const { power } = current()
      let session: FencerSession | undefined
      try {
        for await (const message of stream) {
          if (session) {
            session.receive(required(bmcResultCodec).read(message.result, 'result'))
            continue
          }

          const hello = required(fencerHelloCodec).read(message.hello, 'hello')
          checkName('fencer', hello.name)
          session = power.accept(hello, {
            offer: (command) => stream.offer({ command: bmcCommandCodec.write(command) }),
            close: (error) => stream.close(error),
          })
        }
      } finally {
        session?.ended()
      }
    },
  }
}
