/** `keelson whoami`: show the authenticated user. */
import { ClusterServiceService, GetIdentityResponse } from '@keelson/shared/api'
import { roleCodec } from '@keelson/shared/codec'
import { describe, until } from '../../output/index.ts'
import { defineVerb } from '../../verb/index.ts'

export const whoami = defineVerb({
  name: 'whoami',
  summary: 'show your user name, role and tenant',
  examples: ['whoami', 'whoami -o json'],
  async run({ session }) {
    const client = await session.client()
    const identity = await client.call(ClusterServiceService.getIdentity, {})
    const { userToken: token } = identity
    await session.print({
      json: GetIdentityResponse.toJSON(identity),
      names: [identity.user],
      human({ nowMs, paint }) {
        const to = describe(paint)
        to.fields([
          ['User', identity.user],
          ['Role', roleCodec.read(identity.role, 'role')],
          ['Tenant', identity.tenant ?? 'whole cluster'],
          ['OIDC subject', token?.oidcSubject ?? ''],
          ['Token ID', token?.id ?? ''],
          ['Expires', token ? until(token.expiresAt, nowMs) || 'never' : ''],
        ])

        return to.text()
      },
    })
  },
})
