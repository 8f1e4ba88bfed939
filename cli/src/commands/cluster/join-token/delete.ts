/** `keelson cluster join-token delete`: revoke a join token. */
import { ClusterServiceService, DeleteJoinTokenResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { deletionView } from '../../../resource/index.ts'
import { argument, defineVerb, mutationFlags } from '../../../verb/index.ts'

/** `cluster join-token delete`. */
export const remove = defineVerb({
  name: 'delete',
  summary: 'revoke a join token',
  description: 'Nodes that have already joined are not affected.',
  args: { id: argument('id of the token', 'join-token') },
  flags: mutationFlags,
  examples: ['cluster join-token delete 5f3a9c'],
  async run({ args: { id }, flags: { dryRun }, session }) {
    const client = await session.client()
    if (dryRun) {
      const { joinTokens } = await client.call(ClusterServiceService.listJoinTokens, {})
      if (!joinTokens.some((each) => each.id === id)) {
        throw new KeelsonError('NOT_FOUND', `join token "${id}" does not exist`)
      }

      return session.print(deletionView(`joinToken/${id}`, {}, { dryRun, gone: false }))
    }

    const response = await client.call(ClusterServiceService.deleteJoinToken, { id })
    const json = DeleteJoinTokenResponse.toJSON(response)
    await session.print(deletionView(`joinToken/${id}`, json, { dryRun, gone: true }))
  },
})
