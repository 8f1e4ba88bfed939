/** The method with which a node fetches and answers the file requests of a state backup. */
import type { AgentServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { stateFileRelay } from '../../controllers/index.ts'
import { stateRelayJob } from '../../kinds/index.ts'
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
      const job = stateRelayJob(pipeline.state)
      if (job?.node !== node || job.uid !== jobUid) {
        throw new KeelsonError('NOT_FOUND', `node ${node} does not write a state backup`)
      }

      const relay = stateFileRelay(pipeline, clock)
      if (answer) relay.answer(jobUid, answer)

      const request = await relay.take(jobUid, context.signal)
      return { request: request && { ...request, data: Buffer.from(request.data) } }
    },
  }
}
