/** Defines the dialogs that create and revoke user tokens and node join tokens. */
import type { Role, UserToken } from '@keelson/shared/model'
import {
  callApi,
  createJoinToken,
  createUserToken,
  deleteJoinToken,
  deleteUserToken,
} from '@keelson/shared/web'
import { cli, TENANT_FIELD } from '../forms/index.ts'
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
  commandOf: (_, { days, role, tenant, user }) =>
    cli('cluster token create', [], { user, role, tenant, 'valid-for': days && `${days}d` }),
  async run(_, { days, role, tenant = '', user = '' }, dryRun, { onSecret }) {
    const validForSeconds = Number(days) * DAY_SECONDS
    const request = { user, role: role as Role, tenant, validForSeconds, dryRun }
    const { token } = await callApi(createUserToken, request)
    onSecret?.(token)
    return `${user}: ${role} of ${tenant ? `tenant ${tenant}` : 'the whole cluster'}. ${SHOWN_ONCE}`
  },
}

/** Revokes a user token. */
export const REVOKE_TOKEN: Action<Managed & UserToken> = {
  title: 'Revoke',
  done: 'revoked',
  method: 'DeleteUserToken',
  commandOf: ({ id }) => cli('cluster token delete', [id]),
  async run({ id, user }, _, dryRun) {
    await callApi(deleteUserToken, { id, dryRun })
    return `stops working for ${user}, and its browser sessions end`
  },
}

/** Creates a token with which one node can join. */
export const CREATE_JOIN_TOKEN: Action<Managed> = {
  title: 'New join token',
  done: 'created',
  method: 'CreateJoinToken',
  fieldsOf: () => [{ name: 'node', label: 'Node name', kind: 'text', placeholder: 'Any' }],
  commandOf: (_, { node }) => cli('cluster join-token create', [], { node, uses: '1' }),
  async run(_, { node = '' }, dryRun, { onSecret }) {
    const { token } = await callApi(createJoinToken, { node, uses: 1, dryRun })
    onSecret?.(token)
    return `One node can join within an hour, with keelson-agent run --server HOST:PORT --join-token-file FILE. ${SHOWN_ONCE}`
  },
}

export const REVOKE_JOIN_TOKEN: Action<Managed> = {
  title: 'Revoke',
  done: 'revoked',
  method: 'DeleteJoinToken',
  commandOf: ({ meta }) => cli('cluster join-token delete', [meta.name]),
  async run({ meta }, _, dryRun) {
    await callApi(deleteJoinToken, { id: meta.name, dryRun })
    return 'admits no more nodes; nodes that have joined stay'
  },
}
