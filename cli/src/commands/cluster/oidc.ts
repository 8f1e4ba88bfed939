/** `keelson cluster oidc`: show, configure or disable single sign-on with an OIDC provider. */
import {
  DeleteOidcSettingsResponse,
  GetOidcSettingsResponse,
  type OidcGroup,
  OidcServiceService,
  OidcSettings,
  SetOidcSettingsResponse,
} from '@keelson/shared/api'
import { roleCodec } from '@keelson/shared/codec'
import type { Role } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { readTextIn } from '../../files/index.ts'
import { describe, duration, type Field, type Paint } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import {
  type Arguments,
  defineVerb,
  durationMs,
  type Invocation,
  mutationFlags,
  repeated,
  text,
  texts,
  toggle,
  type VerbGroup,
} from '../../verb/index.ts'

const FILE = { complete: 'file' }
const NAMES = ['cluster/oidc']

function parseGroup(value: string): OidcGroup {
  const [, name, role, tenant = ''] = /^(.+)=(admin|operator|viewer)(?::(.+))?$/.exec(value) ?? []
  if (name === undefined) {
    throw usageError(
      `"${value}" is not GROUP=ROLE[:TENANT] with the role admin, operator or viewer`,
    )
  }

  return { name, role: roleCodec.write(role as Role), tenant }
}

const setFlags = {
  issuer: text('url', "the provider's issuer URL"),
  clientId: text('id', "the cluster's client ID at the provider"),
  clientSecretFile: text('file', 'file with the client secret', FILE),
  publicClient: toggle('remove the stored client secret'),
  issuerCa: text(
    'file',
    "the provider's CA certificates; an empty file selects the public CAs",
    FILE,
  ),
  group: repeated('group=role[:tenant]', 'grant a role to a group; may be repeated', parseGroup),
  removeGroup: repeated('group', "remove a group's role; may be repeated", String),
  scope: texts('scope', 'scopes besides openid (default: profile, email and groups, if offered)'),
  usernameClaim: text('claim', 'claim with the user name (default: preferred_username)'),
  groupsClaim: text('claim', 'claim with the groups (default: groups)'),
  sessionLifetime: durationMs('lifetime of new sessions, from 1m to 24h (default: 8h)'),
  ...mutationFlags,
}

type SetFlags = Invocation<Arguments, typeof setFlags>['flags']

async function changed(
  directory: string,
  before: OidcSettings,
  flags: SetFlags,
): Promise<OidcSettings> {
  const { clientId = before.clientId, issuer = before.issuer, issuerCa, sessionLifetime } = flags
  if (!issuer || !clientId) throw usageError('--issuer and --client-id are required the first time')

  const unknown = flags.removeGroup.find((name) => !before.groups.some((one) => one.name === name))
  if (unknown !== undefined) throw usageError(`group "${unknown}" is not configured`)

  const replaced = [...flags.removeGroup, ...flags.group.map(({ name }) => name)]
  return {
    issuer,
    clientId,
    issuerCaPem: issuerCa ? await readTextIn(directory, issuerCa) : before.issuerCaPem,
    scopes: flags.scope.length > 0 ? [...flags.scope] : before.scopes,
    usernameClaim: flags.usernameClaim ?? before.usernameClaim,
    groupsClaim: flags.groupsClaim ?? before.groupsClaim,
    groups: [...before.groups.filter(({ name }) => !replaced.includes(name)), ...flags.group],
    sessionSeconds: sessionLifetime ? Math.ceil(sessionLifetime / 1000) : before.sessionSeconds,
  }
}

async function readSecret(
  directory: string,
  { clientSecretFile, publicClient }: SetFlags,
): Promise<string | undefined> {
  if (!clientSecretFile) return publicClient ? '' : undefined
  if (publicClient) throw usageError('--client-secret-file and --public-client exclude each other')

  const secret = (await readTextIn(directory, clientSecretFile)).trim()
  if (secret === '') throw usageError(`${clientSecretFile} is empty`)
  return secret
}

function describeSettings(settings: OidcSettings, more: readonly Field[], paint: Paint): string {
  const groups = settings.groups.map(({ name, role, tenant }): Field => {
    const scope = tenant === '' ? 'the whole cluster' : `tenant ${tenant}`
    return ['Group', `${name}: ${roleCodec.read(role, 'role')} of ${scope}`]
  })

  const to = describe(paint)
  to.fields([
    ['Issuer', settings.issuer],
    ['Issuer CA', settings.issuerCaPem === '' ? 'public CAs' : 'custom'],
    ['Client ID', settings.clientId],
    ['Scopes', settings.scopes.join(', ')],
    ['Username claim', settings.usernameClaim],
    ['Groups claim', settings.groupsClaim],
    ['Session lifetime', duration(settings.sessionSeconds * 1000)],
    ...more,
    ...groups,
    ['Tenant groups', 'tenant-<name>-view, -use, -admin and -super-admin'],
  ])

  return to.text()
}

function outcome(state: 'on' | 'off', endedSessions: number, dryRun: boolean): string {
  if (dryRun) return `Dry run: nothing was changed. Sessions that would end: ${endedSessions}.\n`

  const ended = endedSessions > 0 ? ` Sessions ended: ${endedSessions}.` : ''
  return `Single sign-on is ${state}.${ended}\n`
}

const show = defineVerb({
  name: 'show',
  summary: 'show the single sign-on settings',
  examples: ['cluster oidc show', 'cluster oidc show -o json'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(OidcServiceService.getOidcSettings, {})
    const { hasClientSecret, sessions, settings } = response
    const more: readonly Field[] = [
      ['Active sessions', String(sessions)],
      ['Client secret', hasClientSecret ? 'stored' : 'none'],
    ]

    await session.print({
      json: GetOidcSettingsResponse.toJSON(response),
      names: NAMES,
      human: ({ paint }) =>
        settings ? describeSettings(settings, more, paint) : 'Single sign-on is off.\n',
    })
  },
})

const set = defineVerb({
  name: 'set',
  summary: 'turn on single sign-on, or change its settings',
  description:
    'Settings that you omit keep their values. All single sign-on sessions end if you change ' +
    'the issuer, client ID or groups claim, or change or remove the role of a group.',
  flags: setFlags,
  examples: [
    'cluster oidc set --issuer https://id.example.com --client-id keelson --group ops=admin',
    'cluster oidc set --group support=operator:shop --session-lifetime 1h',
    'cluster oidc set --remove-group support --dry-run',
  ],
  async run({ flags, session }) {
    const { dryRun } = flags
    const { directory } = session.terminal
    const clientSecret = await readSecret(directory, flags)
    const client = await session.client()
    const before = await client.call(OidcServiceService.getOidcSettings, {})
    const settings = await changed(
      directory,
      before.settings ?? OidcSettings.fromPartial({}),
      flags,
    )

    const response = await client.call(OidcServiceService.setOidcSettings, {
      settings,
      clientSecret,
      dryRun,
    })

    await session.print({
      json: SetOidcSettingsResponse.toJSON(response),
      names: NAMES,
      human: ({ paint }) =>
        describeSettings(requireResponseField(response.settings, 'the settings'), [], paint) +
        outcome('on', response.endedSessions, dryRun),
    })
  },
})

const disable = defineVerb({
  name: 'disable',
  summary: 'delete the single sign-on settings and end all its sessions',
  flags: mutationFlags,
  examples: ['cluster oidc disable --dry-run', 'cluster oidc disable'],
  async run({ flags: { dryRun }, session }) {
    const client = await session.client()
    const response = await client.call(OidcServiceService.deleteOidcSettings, { dryRun })
    await session.print({
      json: DeleteOidcSettingsResponse.toJSON(response),
      names: NAMES,
      human: () => outcome('off', response.endedSessions, dryRun),
    })
  },
})

export const oidc: VerbGroup = {
  name: 'oidc',
  summary: 'configure single sign-on: show, set, disable',
  verbs: [show, set, disable],
}
