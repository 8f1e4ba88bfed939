/** Defines the dialogs that create and revoke user tokens and node join tokens. */
import type { Role, UserToken } from '@keelson/shared/model'
import {
  createJoinToken,
  createUserToken,
  deleteJoinToken,
  deleteUserToken,
} from '@keelson/shared/web'
import { TENANT_FIELD } from '../forms/index.ts'
import type { Action, Managed } from './action.ts'

const DAY_SECONDS = 86_400
const SHOWN_ONCE = 'The token is shown only once.'

/** Creates a user token. */
export const CREATE_TOKEN: Action<Managed> = {
  title: 'New token',
  done: 'created',
  method: 'CreateUserToken',
  fieldsOf: () => [
    { name: 'user', label: 'User', kind: 'text', required: true },
    {
      name: 'role',
      label: 'Role',
      kind: 'choice',
      options: ['viewer', 'operator', 'admin'],
      initial: 'viewer',
    },
    { ...TENANT_FIELD, placeholder: 'The whole cluster' },
    {
      name: 'days',
      label: 'Expires after',
      kind: 'choice',
      placeholder: 'Never',
      initial: '30',
      options: ['7', '30', '90', '365'].map((value) => ({ value, label: `${value} days` })),
    },
  ],
  async run(_, { days, role, tenant = '', user = '' }, { onSecret, send }) {
    const lifetime = days ? { validForSeconds: Number(days) * DAY_SECONDS } : {}
    const request = { user, role: role as Role, tenant, ...lifetime }
    const { token } = await send(createUserToken, request)
    onSecret?.(token)
    return `${user}: ${role} of ${tenant ? `tenant ${tenant}` : 'the whole cluster'}. ${SHOWN_ONCE}`
  },
}

/** Revokes a user token. */
export const REVOKE_TOKEN: Action<Managed & UserToken> = {
  title: 'Revoke',
  done: 'revoked',
  method: 'DeleteUserToken',
  async run({ id, user }, _, { send }) {
    await send(deleteUserToken, { id })
    return `stops working for ${user}, and its browser sessions end`
  },
}

/** Creates a token with which one node can join. */
export const CREATE_JOIN_TOKEN: Action<Managed> = {
  title: 'New join token',
  done: 'created',
  method: 'CreateJoinToken',
  fieldsOf: () => [{ name: 'node', label: 'Node name', kind: 'text', placeholder: 'Any' }],
  async run(_, { node = '' }, { onSecret, send }) {
    const { token } = await send(createJoinToken, { node, uses: 1 })
    onSecret?.(token)
    return `One node can join within an hour, with keelson-agent run --server HOST:PORT --join-token-file FILE. ${SHOWN_ONCE}`
  },
}

export const REVOKE_JOIN_TOKEN: Action<Managed> = {
  title: 'Revoke',
  done: 'revoked',
  method: 'DeleteJoinToken',
  async run({ meta }, _, { send }) {
    await send(deleteJoinToken, { id: meta.name })
    return 'admits no more nodes; nodes that have joined stay'
  },
}
