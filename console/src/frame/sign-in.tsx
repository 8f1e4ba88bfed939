/** Nobody is signed in: the link that the command line opens, or a token. */
import { ask, Refusal, signIn } from '@keelson/shared/web'
import { useEffect, useState } from 'preact/hooks'
import { to } from '../address.ts'
import { askAgain, connection, SIGNED_IN } from '../data/index.ts'
import { CopyCommand } from '../parts/index.ts'

/** With a code in the address it signs in by itself. */
export function SignIn({ code }: { readonly code: string }) {
  const [problem, setProblem] = useState('')
  const enter = async (proof: { readonly code: string } | { readonly token: string }) => {
    try {
      await ask(signIn, proof)
      connection.isWell()
      askAgain()
      dispatchEvent(new Event(SIGNED_IN))
    } catch (error) {
      setProblem(error instanceof Refusal ? error.message : String(error))
    }
  }
  useEffect(() => {
    if (code === '') return
    // It works once, and has no place in the history.
    history.replaceState(null, '', to('overview'))
    void enter({ code })
  }, [code])
  return (
    <div class="page login">
      <h1 class="said">Sign in</h1>
      {problem !== '' && (
        <p class="note warn" role="alert">
          {problem}
        </p>
      )}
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
          void enter({ token: String(token).trim() })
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
