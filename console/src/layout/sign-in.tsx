/** The sign-in page: single sign-on, a link from the CLI, or a token. */
import { ApiCallError, callApi, signIn } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { CopyCommand } from '../components/index.ts'
import { beginSession } from '../data/index.ts'
import { currentRoute, routeHref } from '../route.ts'
import { finishSingleSignOn, isCallback, SingleSignOn } from './single-sign-on.tsx'

/** Takes the place of a discarded document until the next one has loaded. */
export function Interlude({ isSignedIn }: { readonly isSignedIn: boolean }): JSX.Element {
  return (
    <main class="out">
      <div class="page login">
        <h1 class="said">{isSignedIn ? 'Signing in…' : 'You are signed out'}</h1>
        <p class="dim">Waiting for the coordinator.</p>
      </div>
    </main>
  )
}

/** With a code in the address it signs in by itself. */
export function SignIn({ code }: { readonly code: string }) {
  const [problem, setProblem] = useState('')
  const [isReturning, setReturning] = useState(isCallback)

  const fail = (error: unknown): void => {
    setReturning(false)
    setProblem(
      error instanceof ApiCallError ? [error.message, ...error.lines].join('; ') : String(error),
    )
  }

  function enter(proof: { readonly code: string } | { readonly token: string }): void {
    const hash = currentRoute().path[0] === 'sign-in' ? routeHref('overview') : location.hash
    beginSession(async () => (await callApi(signIn, proof)).expiresAt!, hash).catch(fail)
  }

  useEffect(() => {
    if (code === '') return

    // It works once, and has no place in the history.
    history.replaceState(null, '', routeHref('overview'))
    enter({ code })
  }, [code])
  useEffect(() => {
    if (isCallback()) finishSingleSignOn().catch(fail)
  }, [])

  if (isReturning) {
    return (
      <div class="page login">
        <h1 class="said">Signing in…</h1>
      </div>
    )
  }

  return (
    <div class="page login">
      <h1 class="said">Sign in</h1>
      {problem !== '' && (
        <p class="note warn" role="alert">
          {problem}
        </p>
      )}
      <SingleSignOn onError={fail} />
      <p>
        Run this on a computer where <code>keelson</code> is configured for this cluster:
      </p>
      <div class="command">
        <code>keelson console</code>
        <CopyCommand command="keelson console" look="icon" />
      </div>
      <p class="dim">The command opens this page with a one-time sign-in link.</p>
      <form
        onSubmit={(event) => {
          event.preventDefault()
          const token = new FormData(event.currentTarget).get('token')
          enter({ token: String(token).trim() })
        }}
      >
        <label>
          Or a token
          <input type="password" name="token" autocomplete="current-password" required />
        </label>
        <button type="submit" class="button main">
          Sign in
        </button>
      </form>
    </div>
  )
}
