/** `keelson pool resume`: allow new volumes in a drained pool. */
import { RestoreStoragePoolResponse, StoragePoolServiceService } from '@keelson/shared/api'
import { parseNodeScopedName } from '../../noun/index.ts'
import { outcomeView, requireResponseField, subjectOf } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, text } from '../../verb/index.ts'
import { poolKind } from './kind.ts'

/** `pool resume`. */
export const restore = defineVerb({
  name: 'resume',
  summary: 'allow new volumes in a drained pool',
  description:
    'A pool is closed to new volumes by disk drain, or automatically when a disk is predicted ' +
    'to fail. It stays closed until you run this command, which also stops the evacuation.',
  args: { name: argument('name of the pool, or node/name', 'pool') },
  flags: {
    node: text('name', 'node of the pool, if the name exists on several nodes', {
      complete: 'node',
    }),
    ...mutationFlags,
  },
  examples: ['pool resume n1/fast', 'pool resume fast --node n1 --dry-run'],
  async run({ args: { name }, flags: { dryRun, node }, session }) {
    const client = await session.client()
    const request = { ...parseNodeScopedName(name, node), dryRun }
    const response = await client.call(StoragePoolServiceService.restoreStoragePool, request)
    const pool = requireResponseField(response.storagePool, `pool "${name}"`)
    const outcome = dryRun ? 'would be used again' : 'is used again'
    const json = RestoreStoragePoolResponse.toJSON(response)
    await session.print(outcomeView(subjectOf(poolKind, pool), outcome, json))
  },
})
