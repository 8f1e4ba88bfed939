/** `keelson cluster token create`: create an API token for a user. */
import { ClusterServiceService, CreateUserTokenResponse, Role } from '@keelson/shared/api'
import { outcomeView } from '../../../resource/index.ts'
import {
  choice,
  defineVerb,
  durationMs,
  mutationFlags,
  required,
  text,
} from '../../../verb/index.ts'
import { secretView } from '../secret.ts'

const ROLES = {
  admin: Role.ROLE_ADMIN,
  operator: Role.ROLE_OPERATOR,
  viewer: Role.ROLE_VIEWER,
  kubernetes: Role.ROLE_KUBERNETES,
  fencer: Role.ROLE_FENCER,
} as const

/** `cluster token create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create an API token for a user',
  description: 'The token is shown only once; the cluster stores only its hash.',
  flags: {
    user: required(text('name', 'user name to record in events')),
    role: required(
      choice(['admin', 'operator', 'viewer', 'kubernetes', 'fencer'], 'RBAC role of the token'),
    ),
    tenant: text(
      'name',
      'restrict the token to this tenant and its descendants (default: the whole cluster)',
    ),
    validFor: durationMs('token lifetime, such as 30d (default: no expiry)'),
    ...mutationFlags,
  },
  examples: [
    'cluster token create --user ada --role admin',
    'cluster token create --user kubernetes --role kubernetes',
    'cluster token create --user grafana --role viewer --valid-for 30d',
    'cluster token create --user lee --role admin --tenant shop',
  ],
  async run({ flags, session }) {
    if (flags.dryRun) return session.print(outcomeView('userToken', 'would be made', {}))

    const client = await session.client()
    const response = await client.call(ClusterServiceService.createUserToken, {
      user: flags.user,
      role: ROLES[flags.role],
      validForSeconds: Math.ceil((flags.validFor ?? 0) / 1_000),
      tenant: flags.tenant ?? '',
    })

    const { token, userToken } = response
    await session.print(
      secretView({
        json: CreateUserTokenResponse.toJSON(response),
        name: `userToken/${userToken?.id ?? ''}`,
        secret: token,
        fields: (end) => [
          ['Id', userToken?.id ?? ''],
          ['User', flags.user],
          ['Role', flags.role],
          ['Tenant', flags.tenant ?? ''],
          ['Ends', end(userToken?.expiresAt) || 'never'],
        ],
      }),
    )
  },
})
