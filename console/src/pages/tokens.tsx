/** The page that lists and manages user tokens, browser sessions and node join tokens. */
import type { JoinToken, OidcGroup, OidcSettings, UserToken } from '@keelson/shared/model'
import { getOidcSettings, listJoinTokens, listUserTokens } from '@keelson/shared/web'
import type { JSX } from 'preact'
import {
  ActionButtons,
  CREATE_JOIN_TOKEN,
  CREATE_TOKEN,
  NEW_RESOURCE,
  REVOKE_JOIN_TOKEN,
  REVOKE_TOKEN,
} from '../actions/index.ts'
import { type Column, CopyCommand, QueryView, Section, Table } from '../components/index.ts'
import { useQuery } from '../data/index.ts'
import { formatDateTime } from '../format.ts'
import { ClusterCa } from './cluster-ca.tsx'
import { oidcActions } from './oidc-actions.ts'

function typeOf({ oidcSubject, parentId }: UserToken): string {
  if (parentId) return `browser session of ${parentId}`
  return oidcSubject ? 'single sign-on session' : 'token'
}

const TENANT_GROUPS: readonly OidcGroup[] = [
  { name: 'tenant-<name>-admin, -super-admin', role: 'admin', tenant: '<name>' },
  { name: 'tenant-<name>-use', role: 'operator', tenant: '<name>' },
  { name: 'tenant-<name>-view', role: 'viewer', tenant: '<name>' },
]

const GROUP_COLUMNS: readonly Column<OidcGroup>[] = [
  ['Group', ({ name }) => name, 'strong'],
  ['Role', ({ role }) => role],
  ['Tenant', ({ tenant }) => tenant || 'whole cluster'],
]

const USER_COLUMNS: readonly Column<UserToken>[] = [
  ['User', ({ user }) => user, 'strong'],
  ['ID', ({ id }) => <code>{id}</code>],
  ['Type', typeOf],
  ['Role', ({ role }) => role],
  ['Tenant', ({ tenant }) => tenant ?? 'whole cluster'],
  ['Expires (UTC)', ({ expiresAt }) => (expiresAt ? formatDateTime(expiresAt) : 'never')],
  [
    '',
    (token) => (
      <ActionButtons
        actions={[REVOKE_TOKEN]}
        rows={[{ ...token, meta: { name: token.id } }]}
        noun="token"
        small
      />
    ),
    'row-actions',
  ],
]

const JOIN_COLUMNS: readonly Column<JoinToken>[] = [
  ['ID', ({ id }) => <code>{id}</code>],
  ['Node', ({ node }) => node || 'any'],
  ['Expires (UTC)', ({ expiresAt }) => formatDateTime(expiresAt)],
  [
    '',
    ({ id }) => (
      <ActionButtons
        actions={[REVOKE_JOIN_TOKEN]}
        rows={[{ meta: { name: id } }]}
        noun="token"
        small
      />
    ),
    'row-actions',
  ],
]

function Provider({ settings }: { readonly settings: OidcSettings | undefined }): JSX.Element {
  if (!settings) return <p class="dim">Off. Users sign in with tokens.</p>
  return (
    <Table caption="Groups" columns={GROUP_COLUMNS} rows={[...settings.groups, ...TENANT_GROUPS]} />
  )
}

export function Tokens(): JSX.Element {
  const users = useQuery(listUserTokens, {}, { on: ['userToken'] })
  const joins = useQuery(listJoinTokens, {}, { on: ['joinToken'] })
  const oidc = useQuery(getOidcSettings, {}, { on: ['oidcProvider'] })
  return (
    <div class="page">
      <header class="title">
        <h1>Tokens</h1>
        <span class="acts">
          <ActionButtons
            actions={[CREATE_TOKEN, CREATE_JOIN_TOKEN]}
            rows={[NEW_RESOURCE]}
            noun="token"
          />
          <CopyCommand command="keelson cluster token list" />
        </span>
      </header>
      <div class="grid">
        <Section title="User tokens">
          <QueryView of={users}>
            {({ userTokens }) => (
              <Table caption="User tokens" columns={USER_COLUMNS} rows={userTokens} />
            )}
          </QueryView>
        </Section>
      </div>
      <div class="grid">
        <Section title="Join tokens">
          <QueryView of={joins}>
            {({ joinTokens }) => (
              <Table
                caption="Join tokens"
                columns={JOIN_COLUMNS}
                rows={joinTokens}
                empty="None. A new node needs one to join."
              />
            )}
          </QueryView>
        </Section>
      </div>
      <div class="grid">
        <Section
          title="Single sign-on"
          note={oidc.value?.settings?.issuer}
          aside={
            oidc.value && (
              <ActionButtons
                actions={oidcActions(oidc.value.settings)}
                rows={[NEW_RESOURCE]}
                noun="setting"
                small
              />
            )
          }
        >
          <QueryView of={oidc}>{({ settings }) => <Provider settings={settings} />}</QueryView>
        </Section>
      </div>
      <div class="grid">
        <ClusterCa />
      </div>
    </div>
  )
}
