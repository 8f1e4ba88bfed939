/** `keelson logout`: revoke and remove the current single sign-on session. */
import { saveSession, sessionContext } from '../../context/index.ts'
import { defineVerb } from '../../verb/index.ts'
import { revokeSession } from './session-client.ts'

export const logout = defineVerb({
  name: 'logout',
  summary: 'end the session that login started',
  description:
    'Revokes the session and removes it from the context file. Static tokens and your session ' +
    'at the identity provider are not affected.',
  examples: ['logout', 'logout --context production'],
  async run({ session }) {
    const context = await sessionContext(session.contextFlags, session.terminal)
    const { name } = context
    const signedOut = context.session !== undefined
    if (signedOut) {
      await revokeSession(session, context)
      await saveSession(context, undefined)
    }

    const result = signedOut ? `Signed out of context ${name}.` : `Context ${name} has no session.`
    const note = context.token === '' ? '' : ' Commands use its static token.'
    await session.print({
      json: { context: name, signedOut },
      names: [name],
      human: () => `${result}${note}\n`,
    })
  },
})
