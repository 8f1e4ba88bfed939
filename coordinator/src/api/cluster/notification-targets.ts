/** The gRPC handlers of NotificationTargetService. */
import type { NotificationTargetServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  enforcePreconditions,
  findNotificationTarget,
  type Notification,
  notificationTargets,
} from '../../kinds/index.ts'
import { deliveryTo, sendNotification } from '../../telemetry/notifications/index.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted, resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'

/** NotificationTargetService. */
export function notificationTargetHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof NotificationTargetServiceService> {
  return {
    ...resourceHandlers(current, notificationTargets),

    async setNotificationTargetSecrets(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { name } = request
      const committed = await submit('SetNotificationTargetSecrets', request)
      return { notificationTarget: presentCommitted(term, notificationTargets, name, committed) }
    },

    async testNotificationTarget({ name }, context) {
      const { actor, submit, term } = authorizeMutation(current, context)
      const { state } = term.pipeline
      const { meta } = findNotificationTarget(state, name)
      const stamp = term.admission.stamp(actor)
      enforcePreconditions(state, stamp)

      const message: Notification = { id: stamp.uid, type: 'cluster.test', time: stamp.now }
      const result = await sendNotification(deliveryTo(state, name, message), context.signal)
      if (result.error) {
        throw new KeelsonError('FAILED_PRECONDITION', `cannot notify "${name}": ${result.error}`)
      }

      const report = { name, targetUid: meta.uid, messageId: message.id, result }
      const committed = await submit('ReportNotificationDelivery', report)
      return { notificationTarget: presentCommitted(term, notificationTargets, name, committed) }
    },
  }
}
