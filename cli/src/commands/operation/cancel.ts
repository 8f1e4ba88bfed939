/** `keelson operation cancel`: cancel a running operation and roll it back. */
import { CancelOperationResponse, OperationServiceService } from '@keelson/shared/api'
import { outcomeView, rowView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags } from '../../verb/index.ts'
import { operationKind } from './kind.ts'

/** `operation cancel`. */
export const cancel = defineVerb({
  name: 'cancel',
  summary: 'cancel a running operation and roll it back',
  description:
    'Fails if the operation can no longer be rolled back. Use operation show to see its progress.',
  args: { name: argument('name of the operation', 'operation') },
  flags: mutationFlags,
  examples: ['operation cancel op-0f9d5c1e-2a6b', 'operation cancel op-0f9d5c1e-2a6b --dry-run'],
  async run({ args: { name }, flags: { dryRun }, session }) {
    const client = await session.client()
    const { cancelOperation } = OperationServiceService
    const response = await client.call(cancelOperation, { name, dryRun })
    const json = CancelOperationResponse.toJSON(response)
    if (dryRun) return session.print(outcomeView(`operation/${name}`, 'would be cancelled', json))

    await session.print(rowView(operationKind, response.operation, json))
  },
})
