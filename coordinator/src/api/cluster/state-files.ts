/** The method with which a node fetches and answers the file requests of a backup job. */
import type { AgentServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { stateFileRelay } from '../../controllers/index.ts'
import { type BackupJob, jobsOn } from '../../kinds/index.ts'
import { requireAgentCaller } from '../authorization.ts'
import type { CurrentTerm } from '../term.ts'

/** Serves only the node that has the job. */
export function stateFileHandlers(
  current: CurrentTerm,
): Pick<Required<ServiceHandlers<typeof AgentServiceService>>, 'pollStateFiles'> {
  return {
    async pollStateFiles({ answer, jobUid }, context) {
      const node = requireAgentCaller(context)
      const { clock, pipeline } = current()
      const isRelayed = ({ phase, spec: { task }, uid }: BackupJob): boolean =>
        uid === jobUid && phase === 'Pending' && (task.type === 'Relay' || task.type === 'Browse')
      if (!jobsOn(pipeline.state, node).some(isRelayed)) {
        throw new KeelsonError('NOT_FOUND', `node ${node} has no such job`)
      }

      const relay = stateFileRelay(pipeline, clock)
      if (answer) relay.answer(jobUid, answer)

      const request = await relay.take(jobUid, context.signal)
      return { request: request && { ...request, data: Buffer.from(request.data) } }
    },
  }
}
