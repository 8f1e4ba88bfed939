/** The part of OidcService that needs no token: it exchanges a sign-in for a session. */
import type { OidcServiceService } from '@keelson/shared/api'
import { oidcGroupCodec, userTokenCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext, ServiceHandlers } from '@keelson/shared/grpc'
import { checkName, type OidcGroup, type UserToken } from '@keelson/shared/model'
import { createUserToken } from '@keelson/shared/pki'
import {
  createSignInLimit,
  loadOidcClient,
  openFlow,
  type Person,
  sealFlow,
} from '../../auth/oidc/index.ts'
import { chooseGrant, grantsOf } from '../../kinds/index.ts'
import { type OidcProvider, oidcProviderOf } from '../../state/index.ts'
import { currentCall } from '../../telemetry/audit/index.ts'
import { clientAddress } from '../audit/index.ts'
import { keepInBrowser, type SignInOptions } from './sign-in.ts'

type Options = Pick<SignInOptions, 'clock' | 'current' | 'rng'>

const BROWSER_FLOW_MS = 10 * 60_000
const MAX_LISTED_GROUPS = 10

/** Handlers of the authorization code flow and the device flow. */
export function oidcSignInHandlers(options: Options): ServiceHandlers<typeof OidcServiceService> {
  const { clock, current } = options
  const limit = createSignInLimit(clock)

  function providerFor(context: CallContext): OidcProvider {
    const { state } = current().pipeline
    const provider = oidcProviderOf(state)
    if (!provider) {
      throw new KeelsonError('FAILED_PRECONDITION', 'single sign-on is not configured', {
        details: ['use a token, or ask an administrator to run: keelson cluster oidc set'],
      })
    }

    limit(clientAddress(context, state))
    return provider
  }

  return {
    async getSignInOptions() {
      const { pipeline } = current()
      const oidc = oidcProviderOf(pipeline.state) !== undefined
      await pipeline.settled()
      return { oidc }
    },

    async beginBrowserSignIn({ tenant }, context) {
      const provider = providerFor(context)
      if (tenant !== '') checkName('tenant', tenant)

      const { beginBrowserFlow } = await loadOidcClient()
      const { flow, url } = await beginBrowserFlow(provider, redirectUriOf(context))
      const expiresAt = clock.now() + BROWSER_FLOW_MS
      const flowToken = sealFlow('browser', provider.flowKey, { ...flow, tenant, expiresAt })
      return { authorizationUrl: url, flowToken }
    },

    async finishBrowserSignIn({ callbackQuery, flowToken }, context) {
      const provider = providerFor(context)
      const flow = openFlow('browser', provider.flowKey, flowToken, clock.now())
      const { finishBrowserFlow } = await loadOidcClient()
      const person = await finishBrowserFlow(provider, flow, callbackQuery)
      const { record, token } = await startSession(options, provider, person, flow.tenant)
      const { sessionSeconds } = provider.settings
      keepInBrowser(context, current(), token, sessionSeconds)
      return { userToken: userTokenCodec.write(record) }
    },

    async beginDeviceSignIn({ tenant }, context) {
      const provider = providerFor(context)
      if (tenant !== '') checkName('tenant', tenant)

      const { beginDeviceFlow } = await loadOidcClient()
      const { flow, ...prompt } = await beginDeviceFlow(provider)
      const expiresAt = clock.now() + prompt.validForSeconds * 1000
      const flowToken = sealFlow('device', provider.flowKey, { ...flow, tenant, expiresAt })
      return { ...prompt, flowToken }
    },

    async finishDeviceSignIn({ flowToken }, context) {
      const provider = providerFor(context)
      const flow = openFlow('device', provider.flowKey, flowToken, clock.now())
      const { pollDeviceFlow } = await loadOidcClient()
      const result = await pollDeviceFlow(provider, flow)
      if (typeof result === 'string') {
        return { token: '', slowDown: result === 'slow_down', groups: [] }
      }

      const { grants, record, token } = await startSession(options, provider, result, flow.tenant)
      return {
        token,
        userToken: userTokenCodec.write(record),
        slowDown: false,
        groups: grants.map((grant) => oidcGroupCodec.write(grant)),
      }
    },
  }
}

/** The console's own address. The provider checks it against the registered redirect URIs. */
function redirectUriOf(context: CallContext): string {
  const url = URL.parse(context.header('origin') ?? '')
  if (url?.protocol === 'https:') return `${url.origin}/`
  throw new KeelsonError('INVALID_ARGUMENT', 'a browser sign-in needs an HTTPS Origin header')
}

interface Session {
  readonly token: string
  readonly record: UserToken
  readonly grants: readonly OidcGroup[]
}

async function startSession(
  { clock, current, rng }: Options,
  { epoch, settings }: OidcProvider,
  person: Person,
  tenant: string,
): Promise<Session> {
  currentCall.getStore()?.nameCaller(person.user)
  const { admission, pipeline } = current()
  const tenants = pipeline.state.table('tenant')
  const grants = grantsOf(person.groups, settings.groups, {
    exists: (name) => tenants.has(name),
    wasDeleted: (name) => pipeline.state.table('deletedTenant').has(name),
  })

  const grant = chooseGrant(grants, tenant)
  if (!grant) throw noAccess(person, tenant, settings.groupsClaim)

  const { id, secretHash, text } = createUserToken(rng)
  const session: Omit<UserToken, 'createdAt'> = {
    id,
    secretSha256: secretHash,
    user: person.user,
    role: grant.role,
    ...(grant.tenant !== '' && { tenant: grant.tenant }),
    expiresAt: clock.now() + settings.sessionSeconds * 1000,
    oidcSubject: person.subject,
    oidcEpoch: epoch,
  }

  const command = admission.plain('CreateOidcSession', `user/${person.user}`, { session })
  const { record } = await pipeline.submit(command)
  return { token: text, record: record('userToken', id)!, grants }
}

function noAccess(
  { groups, unverified, user }: Person,
  tenant: string,
  claim: string,
): KeelsonError {
  const scope = tenant === '' ? 'this cluster' : `tenant "${tenant}"`
  const more = groups.length > MAX_LISTED_GROUPS ? ', …' : ''
  const detail =
    groups.length === 0
      ? `the identity provider sent no groups in the claim "${claim}"`
      : `groups from the identity provider: ${groups.slice(0, MAX_LISTED_GROUPS).join(', ')}${more}`

  const hint = groups.some((group) => /^\/?tenant-/.test(group))
    ? [
        'if a tenant was deleted and created again, its groups need: keelson cluster oidc set --group',
      ]
    : []

  return new KeelsonError('PERMISSION_DENIED', `no group of "${user}" grants access to ${scope}`, {
    details: [unverified ?? detail, ...hint],
  })
}
