/** The dialogs that set up single sign-on and turn it off. */
import type { OidcSettings } from '@keelson/shared/model'
import { deleteOidcSettings, setOidcSettings } from '@keelson/shared/web'
import type { Action, Field, Managed } from '../actions/index.ts'
import { countWithNoun } from '../format.ts'
import { rowsOf } from '../forms/index.ts'

const GROUP_COLUMNS: readonly Field[] = [
  { name: 'name', label: 'Group', kind: 'text', required: true },
  {
    name: 'role',
    label: 'Role',
    kind: 'choice',
    options: ['viewer', 'operator', 'admin'],
    initial: 'viewer',
  },
  { name: 'tenant', label: 'Tenant', kind: 'tenant', placeholder: 'Whole cluster' },
]

function fieldsOf(current: OidcSettings | undefined): readonly Field[] {
  const {
    clientId = '',
    groups = [],
    groupsClaim = '',
    issuer = '',
    issuerCaPem = '',
    usernameClaim = '',
  } = current ?? {}

  const group = 'Advanced'

  return [
    { name: 'issuer', label: 'Issuer URL', kind: 'text', required: true, initial: issuer },
    {
      name: 'clientId',
      label: 'Client ID',
      kind: 'text',
      required: true,
      initial: clientId,
      hint: `Its redirect URI must be ${location.origin}/`,
    },
    {
      name: 'secret',
      label: 'Client secret',
      kind: 'password',
      placeholder: current ? 'Unchanged' : 'None',
    },
    {
      name: 'groups',
      label: 'Groups that grant access',
      kind: 'rows',
      rowNoun: 'group',
      columns: GROUP_COLUMNS,
      initial: JSON.stringify(groups),
    },
    {
      group,
      name: 'usernameClaim',
      label: 'User name claim',
      kind: 'text',
      initial: usernameClaim,
    },
    { group, name: 'groupsClaim', label: 'Groups claim', kind: 'text', initial: groupsClaim },
    {
      group,
      name: 'issuerCaPem',
      label: 'CA certificates (PEM)',
      kind: 'data',
      initial: issuerCaPem,
    },
  ]
}

function configureAction(current: OidcSettings | undefined): Action<Managed> {
  return {
    title: 'Configure',
    target: 'single sign-on',
    done: 'saved',
    method: 'SetOidcSettings',
    fieldsOf: () => fieldsOf(current),
    async run(
      _,
      { clientId, groups, groupsClaim, issuer, issuerCaPem, secret = '', usernameClaim },
      { send },
    ) {
      const settings = {
        ...current,
        issuer,
        clientId,
        issuerCaPem,
        usernameClaim,
        groupsClaim,
        groups: rowsOf(groups),
      }

      const keepsSecret = current !== undefined && secret === ''
      const request = { settings, ...(!keepsSecret && { clientSecret: secret }) }

      const { endedSessions } = await send(setOidcSettings, request)
      return `uses ${issuer}, and ends ${countWithNoun(endedSessions, 'session')}`
    },
  }
}

const TURN_OFF: Action<Managed> = {
  title: 'Turn off',
  target: 'single sign-on',
  done: 'turned off',
  method: 'DeleteOidcSettings',
  isDestructive: true,
  async run(_row, _values, { send }) {
    const { endedSessions } = await send(deleteOidcSettings, {})
    return `ends ${countWithNoun(endedSessions, 'session')}; users then need a token to sign in`
  },
}

/** The actions for the current settings, which are absent while single sign-on is off. */
export function oidcActions(current: OidcSettings | undefined): readonly Action<Managed>[] {
  return current ? [configureAction(current), TURN_OFF] : [configureAction(undefined)]
}
