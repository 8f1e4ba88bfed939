/**
 * The OidcService methods with which administrators read and change the identity provider's
 * settings.
 */
import type { OidcServiceService } from '@keelson/shared/api'
import { oidcSettingsCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { loadOidcClient } from '../../auth/oidc/index.ts'
import { admitOidcSettings } from '../../kinds/index.ts'
import { activeOidcSessions, OIDC_PROVIDER, oidcProviderOf } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { SignInOptions } from './sign-in.ts'

const FLOW_KEY_BYTES = 32

/** Handlers that read and change the provider's settings. */
export function oidcSettingsHandlers({
  clock,
  current,
  rng,
}: Pick<SignInOptions, 'clock' | 'current' | 'rng'>): ServiceHandlers<typeof OidcServiceService> {
  return {
    async getOidcSettings(_request, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const provider = oidcProviderOf(pipeline.state)
      const sessions = activeOidcSessions(pipeline.state, clock.now()).length
      await pipeline.settled()
      return {
        settings: provider && oidcSettingsCodec.write(provider.settings),
        hasClientSecret: Boolean(provider?.clientSecret),
        sessions,
      }
    },

    async setOidcSettings({ clientSecret, dryRun, settings: given }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { state } = term.pipeline
      if (!given) throw new KeelsonError('INVALID_ARGUMENT', 'settings are missing')

      const settings = admitOidcSettings(oidcSettingsCodec.read(given, 'settings'))
      const before = oidcProviderOf(state)?.settings
      // Other changes, such as removing a group, must work while the provider is down.
      if (before?.issuer !== settings.issuer || before.issuerCaPem !== settings.issuerCaPem) {
        const { discover } = await loadOidcClient()
        await discover({ settings, clientSecret: '' })
      }

      const sessions = activeOidcSessions(state, clock.now())
      const flowKey = rng.hex(FLOW_KEY_BYTES)
      const { record } = await submit('SetOidcSettings', {
        settings,
        clientSecret,
        flowKey,
        dryRun,
      })

      const { epoch } = record('oidcProvider', OIDC_PROVIDER)!
      return {
        settings: oidcSettingsCodec.write(settings),
        endedSessions: sessions.filter(({ oidcEpoch }) => oidcEpoch !== epoch).length,
      }
    },

    async deleteOidcSettings({ dryRun }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const endedSessions = activeOidcSessions(term.pipeline.state, clock.now()).length
      await submit('DeleteOidcSettings', { dryRun })
      return { endedSessions }
    },
  }
}
