/** Stores and deletes the settings of the OIDC identity provider. */
import { KeelsonError } from '@keelson/shared/errors'
import type { OidcGroup, OidcSettings } from '@keelson/shared/model'
import { createDraft, OIDC_PROVIDER, oidcProviderOf, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireTenant } from '../tenant/tenant.ts'

function isSameClient(a: OidcSettings, b: OidcSettings): boolean {
  return a.issuer === b.issuer && a.clientId === b.clientId
}

function hasGroup({ groups }: OidcSettings, { name, role, tenant }: OidcGroup): boolean {
  return groups.some(
    (group) => group.name === name && group.role === role && group.tenant === tenant,
  )
}

/** Whether the new settings grant all the access that the old settings did. */
function keepsAccess(before: OidcSettings, after: OidcSettings): boolean {
  return (
    isSameClient(before, after) &&
    before.groupsClaim === after.groupsClaim &&
    before.groups.every((group) => hasGroup(after, group))
  )
}

/**
 * Stores the single sign-on settings. Without a client secret in the command, the stored secret is
 * kept. If the new settings may take access away from any user, all sessions end.
 */
export function decideSetOidcSettings(
  state: StateView,
  command: CommandOf<'SetOidcSettings'>,
): Decision {
  const { settings, stamp } = command
  const before = oidcProviderOf(state)
  const keepsSecret = command.clientSecret === undefined && before && before.clientSecret !== ''
  if (keepsSecret && !isSameClient(before.settings, settings)) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      'the stored client secret belongs to another issuer or client ID',
      { details: ['pass --client-secret-file, or --public-client'] },
    )
  }

  const clientSecret = command.clientSecret ?? before?.clientSecret ?? ''

  // Check only new mappings, so that an old one for a deleted tenant does not block the change.
  const added = settings.groups.filter((group) => !before || !hasGroup(before.settings, group))
  for (const { tenant } of added) {
    if (tenant !== '') requireTenant(state, tenant)
  }

  // Sessions are valid only in the epoch that issued them, and `flowKey` encrypts the sign-ins in
  // progress. Replacing the two makes every user sign in again.
  const { epoch, flowKey } =
    before && keepsAccess(before.settings, settings)
      ? before
      : { epoch: stamp.uid, flowKey: command.flowKey }

  const draft = createDraft(state, stamp)
  draft.put('oidcProvider', OIDC_PROVIDER, { settings, clientSecret, flowKey, epoch })
  draft.event('Normal', 'OidcConfigured', 'cluster/info', `single sign-on with ${settings.issuer}`)
  return draft.decision({ name: OIDC_PROVIDER })
}

/** Turns single sign-on off, if it is on. */
export function decideDeleteOidcSettings(
  state: StateView,
  { stamp }: CommandOf<'DeleteOidcSettings'>,
): Decision {
  const draft = createDraft(state, stamp)
  if (oidcProviderOf(state)) {
    draft.remove('oidcProvider', OIDC_PROVIDER)
    draft.event('Normal', 'OidcDisabled', 'cluster/info', 'single sign-on is off')
  }

  return draft.decision({ name: OIDC_PROVIDER })
}
