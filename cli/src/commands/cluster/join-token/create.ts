/** `keelson cluster join-token create`: create a join token for enrolling nodes. */
import { ClusterServiceService, CreateJoinTokenResponse } from '@keelson/shared/api'
import { count } from '../../../output/index.ts'
import { outcomeView } from '../../../resource/index.ts'
import { defineVerb, durationMs, mutationFlags, text, wholeNumber } from '../../../verb/index.ts'
import { secretView } from '../secret.ts'

/** `cluster join-token create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create a join token for enrolling nodes',
  description: 'The token is shown only once. It includes the fingerprint of the cluster CA.',
  flags: {
    validFor: durationMs('token lifetime (default: 1h)'),
    uses: wholeNumber(
      'count',
      'maximum number of nodes that can use the token (default: unlimited)',
      [1, 1_000_000],
    ),
    node: text('name', 'restrict the token to this node name'),
    ...mutationFlags,
  },
  examples: [
    'cluster join-token create',
    'cluster join-token create --uses 24 --valid-for 8h',
    'cluster join-token create --node n7 --uses 1',
  ],
  async run({ flags, session }) {
    if (flags.dryRun) return session.print(outcomeView('joinToken', 'would be made', {}))

    const client = await session.client()
    const response = await client.call(ClusterServiceService.createJoinToken, {
      validForSeconds: Math.ceil((flags.validFor ?? 0) / 1_000),
      uses: flags.uses ?? 0,
      node: flags.node ?? '',
    })

    const { token, joinToken } = response
    await session.print(
      secretView({
        json: CreateJoinTokenResponse.toJSON(response),
        name: `joinToken/${joinToken?.id ?? ''}`,
        secret: token,
        fields: (end) => [
          ['Id', joinToken?.id ?? ''],
          ['Node', joinToken?.node || 'any'],
          ['Uses', count(joinToken?.usesLeft) || 'any number'],
          ['Ends', end(joinToken?.expiresAt)],
        ],
      }),
    )
  },
})
