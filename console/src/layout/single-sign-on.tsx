/**
 * Runs the browser's side of the OIDC authorization code flow: redirects to the identity provider
 * and redeems its response.
 */
import {
  beginBrowserSignIn,
  callApi,
  finishBrowserSignIn,
  getSignInOptions,
} from '@keelson/shared/web'
import type { JSX } from 'preact'
import { beginSession, useQuery } from '../data/index.ts'

/** Session storage ties the flow to this tab, so a link with another user's code is useless. */
const FLOW = 'keelson.sign-in.flow'
const PAGE = 'keelson.sign-in.page'

/** Whether the provider has just redirected the browser here. */
export function isCallback(): boolean {
  return new URLSearchParams(location.search).has('state')
}

/** Redeems the provider's response, and loads the page that the user first asked for. */
export async function finishSingleSignOn(): Promise<void> {
  const request = { flowToken: sessionStorage.getItem(FLOW) ?? '', callbackQuery: location.search }
  sessionStorage.removeItem(FLOW)
  history.replaceState(null, '', '/#/sign-in')

  const finish = async (): Promise<number> =>
    (await callApi(finishBrowserSignIn, request)).userToken!.expiresAt!

  await beginSession(finish, sessionStorage.getItem(PAGE) ?? '')
}

async function begin(tenant: string): Promise<void> {
  const { authorizationUrl, flowToken } = await callApi(beginBrowserSignIn, { tenant })
  sessionStorage.setItem(FLOW, flowToken)
  if (!location.hash.startsWith('#/sign-in')) sessionStorage.setItem(PAGE, location.hash)

  location.assign(authorizationUrl)
}

/** Renders nothing unless the cluster has an identity provider. */
export function SingleSignOn({
  onError,
}: {
  readonly onError: (error: unknown) => void
}): JSX.Element | null {
  const { value } = useQuery(getSignInOptions, {}, { everyMs: 10_000 })
  if (!value?.oidc) return null
  return (
    <form
      class="sso"
      onSubmit={(event) => {
        event.preventDefault()
        const tenant = new FormData(event.currentTarget).get('tenant')
        begin(String(tenant).trim()).catch(onError)
      }}
    >
      <label>
        Tenant (optional)
        <input name="tenant" placeholder="Only if you belong to several" />
      </label>
      <button type="submit" class="button main">
        Continue with single sign-on
      </button>
    </form>
  )
}
