/** `keelson pool update`: change the overcommit ratio of a thin pool. */
import { SetStoragePoolOvercommitResponse, StoragePoolServiceService } from '@keelson/shared/api'
import { parseNodeScopedName } from '../../noun/index.ts'
import { outcomeView, requireResponseField, subjectOf } from '../../resource/index.ts'
import { argument, decimal, defineVerb, mutationFlags, required, text } from '../../verb/index.ts'
import { poolKind } from './kind.ts'

/** `pool update`. */
export const update = defineVerb({
  name: 'update',
  summary: 'change the overcommit ratio of a thin pool',
  description:
    'With a ratio of 1, every volume can be written in full. With a higher one, the volumes ' +
    'can fill the pool, and then writes to all of them fail. Lowering the ratio keeps the ' +
    'existing volumes, and refuses new ones until they fit.',
  args: { name: argument('name of the pool, or node/name', 'pool') },
  flags: {
    node: text('name', 'node of the pool, if the name exists on several nodes', {
      complete: 'node',
    }),
    overcommit: required(decimal('factor', 'overcommit ratio', [1, 100])),
    ...mutationFlags,
  },
  examples: [
    'pool update n1/local --overcommit 1',
    'pool update n1/local --overcommit 1.5 --dry-run',
  ],
  async run({ args: { name }, flags: { dryRun, node, overcommit }, session }) {
    const client = await session.client()
    const response = await client.call(StoragePoolServiceService.setStoragePoolOvercommit, {
      ...parseNodeScopedName(name, node),
      overcommitPercent: Math.round(overcommit * 100),
      dryRun,
    })

    const pool = requireResponseField(response.storagePool, `pool "${name}"`)
    const json = SetStoragePoolOvercommitResponse.toJSON(response)
    const outcome = dryRun ? 'would be updated' : 'updated'
    await session.print(outcomeView(subjectOf(poolKind, pool), outcome, json))
  },
})
