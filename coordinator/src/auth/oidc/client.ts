/**
 * Runs the OIDC authorization code and device flows with openid-client. Sign-ins are rare, so every
 * step discovers the provider again: new keys and endpoints apply at once, and an outage shows
 * before the browser leaves the console.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { OidcSettings } from '@keelson/shared/model'
import * as openid from 'openid-client'
import type { OidcProvider } from '../../state/index.ts'
import { needsUserInfo, type Person, personOf } from './claims.ts'
import { withOidcErrors } from './errors.ts'
import { providerFetch, secureUrl } from './fetch.ts'
import type { BrowserFlow, DeviceFlow } from './flow-token.ts'

type Client = Pick<OidcProvider, 'clientSecret' | 'settings'>
type Tokens = openid.TokenEndpointResponse & openid.TokenEndpointResponseHelpers

const TIMEOUT_SECONDS = 15
const DEFAULT_SCOPES = ['profile', 'email', 'groups']
const DEVICE_GRANT = 'urn:ietf:params:oauth:grant-type:device_code'
const MAX_DEVICE_SECONDS = 1800
const NOT_STARTED = 'the identity provider cannot start the sign-in'
const FAILED = 'the sign-in failed'

function clientAuth(secret: string): openid.ClientAuth {
  if (secret === '') return openid.None()

  return (server, ...request) => {
    const takesPost = server.token_endpoint_auth_methods_supported?.includes('client_secret_post')
    const method = takesPost ? openid.ClientSecretPost : openid.ClientSecretBasic
    return method(secret)(server, ...request)
  }
}

/** Fetches the provider's metadata and checks its issuer. Raises FAILED_PRECONDITION. */
export function discover({ clientSecret, settings }: Client): Promise<openid.Configuration> {
  const { clientId, issuer, issuerCaPem } = settings
  const url = new URL(issuer)
  const execute = [openid.enableNonRepudiationChecks]
  if (url.protocol === 'http:') execute.push(openid.allowInsecureRequests)
  return withOidcErrors(
    'FAILED_PRECONDITION',
    `OpenID Connect discovery failed for ${issuer}`,
    () =>
      openid.discovery(url, clientId, undefined, clientAuth(clientSecret), {
        [openid.customFetch]: providerFetch(issuerCaPem),
        timeout: TIMEOUT_SECONDS,
        execute,
      }),
  )
}

/** The device flow sends PKCE too: Keycloak requires it in both flows or in neither. */
async function commonParameters(
  config: openid.Configuration,
  { scopes }: OidcSettings,
  verifier: string,
): Promise<Record<string, string>> {
  const offered = config.serverMetadata().scopes_supported ?? []
  const wanted = scopes.length > 0 ? scopes : DEFAULT_SCOPES.filter((one) => offered.includes(one))
  return {
    scope: [...new Set(['openid', ...wanted])].join(' '),
    code_challenge: await openid.calculatePKCECodeChallenge(verifier),
    code_challenge_method: 'S256',
  }
}

async function identify(
  config: openid.Configuration,
  settings: OidcSettings,
  tokens: Tokens,
): Promise<Person> {
  const claims = tokens.claims()
  if (!claims) throw new Error('the identity provider sent no ID token')

  if (!needsUserInfo(claims, settings) || !config.serverMetadata().userinfo_endpoint) {
    return personOf(claims, settings)
  }

  const userInfo = await openid.fetchUserInfo(config, tokens.access_token, claims.sub)
  return personOf(claims, settings, userInfo)
}

/** Starts the authorization code flow, and returns the provider's page. */
export async function beginBrowserFlow(
  client: Client,
  redirectUri: string,
): Promise<{ readonly url: string; readonly flow: BrowserFlow }> {
  const config = await discover(client)
  const state = openid.randomState()
  const nonce = openid.randomNonce()
  const verifier = openid.randomPKCECodeVerifier()
  return withOidcErrors('FAILED_PRECONDITION', NOT_STARTED, async () => {
    const common = await commonParameters(config, client.settings, verifier)
    const url = openid.buildAuthorizationUrl(config, {
      ...common,
      redirect_uri: redirectUri,
      state,
      nonce,
    })

    return { url: secureUrl(url.href).href, flow: { redirectUri, state, nonce, verifier } }
  })
}

/** Redeems the code in the query of the provider's redirect. Raises UNAUTHENTICATED. */
export async function finishBrowserFlow(
  client: Client,
  flow: BrowserFlow,
  query: string,
): Promise<Person> {
  const config = await discover(client)
  return withOidcErrors('UNAUTHENTICATED', FAILED, async () => {
    const callback = new URL(flow.redirectUri)
    callback.search = query
    const tokens = await openid.authorizationCodeGrant(config, callback, {
      expectedState: flow.state,
      expectedNonce: flow.nonce,
      pkceCodeVerifier: flow.verifier,
    })

    return identify(config, client.settings, tokens)
  })
}

/** A device flow, with the instructions for its user. */
export interface DevicePrompt {
  readonly flow: DeviceFlow
  readonly verificationUrl: string
  readonly userCode: string
  readonly intervalSeconds: number
  readonly validForSeconds: number
}

/** Starts the device authorization flow. */
export async function beginDeviceFlow(client: Client): Promise<DevicePrompt> {
  const config = await discover(client)
  if (!config.serverMetadata().device_authorization_endpoint) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      'the identity provider does not offer the device authorization grant',
      { details: ['enable it at the provider, or use the web console'] },
    )
  }

  const verifier = openid.randomPKCECodeVerifier()
  const parameters = await commonParameters(config, client.settings, verifier)
  const response = await withOidcErrors('FAILED_PRECONDITION', NOT_STARTED, () =>
    openid.initiateDeviceAuthorization(config, parameters),
  )

  return {
    flow: { deviceCode: response.device_code, verifier },
    verificationUrl: secureUrl(response.verification_uri_complete ?? response.verification_uri)
      .href,
    userCode: response.user_code,
    intervalSeconds: Math.ceil(response.interval ?? 5),
    validForSeconds: Math.min(Math.floor(response.expires_in), MAX_DEVICE_SECONDS),
  }
}

/** Asks once whether the user has approved. Raises UNAUTHENTICATED. */
export async function pollDeviceFlow(
  client: Client,
  flow: DeviceFlow,
): Promise<Person | 'authorization_pending' | 'slow_down'> {
  const config = await discover(client)
  return withOidcErrors('UNAUTHENTICATED', FAILED, async () => {
    try {
      const tokens = await openid.genericGrantRequest(config, DEVICE_GRANT, {
        device_code: flow.deviceCode,
        code_verifier: flow.verifier,
      })

      return await identify(config, client.settings, tokens)
    } catch (error) {
      const code = error instanceof openid.ResponseBodyError ? error.error : undefined
      if (code === 'authorization_pending' || code === 'slow_down') return code
      throw error
    }
  })
}
