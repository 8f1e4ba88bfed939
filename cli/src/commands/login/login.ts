/** `keelson login`: sign in with the OIDC device authorization flow, through the coordinator. */
import {
  type BeginDeviceSignInResponse,
  type FinishDeviceSignInResponse,
  OidcServiceService,
  UserToken,
} from '@keelson/shared/api'
import { roleCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import type { Client } from '../../client/index.ts'
import { saveSession, sessionContext } from '../../context/index.ts'
import { describe, printable, until } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import { defineVerb, type Session, text } from '../../verb/index.ts'
import { revokeSession, withClient } from './session-client.ts'

const SLOW_DOWN_MS = 5_000

export const login = defineVerb({
  name: 'login',
  summary: 'sign in with single sign-on',
  description:
    'Prints a link and a code to confirm in any browser. The session is saved in the context ' +
    'file, and its context becomes the current one. The first time, pass --server and --ca.',
  flags: { tenant: text('name', 'sign in to this tenant (default: your widest access)') },
  examples: ['login --server keelson.example.com:7443 --ca ca.pem', 'login', 'login --tenant shop'],
  async run({ flags: { tenant = '' }, session }) {
    const { progress, terminal } = session
    const context = await sessionContext(session.contextFlags, terminal)
    const { authorityPem, servers } = context
    const response = await withClient(session, { authorityPem, servers }, async (client) => {
      const flow = await client.call(OidcServiceService.beginDeviceSignIn, { tenant })
      terminal.stderr.write(
        `Open this link in a browser and confirm the code ${printable(flow.userCode)}:\n` +
          `  ${printable(flow.verificationUrl)}\n`,
      )

      return waitForApproval(session, client, flow).finally(progress.clear)
    })

    await saveSession(context, response.token)
    await revokeSession(session, context).catch((error: Error) =>
      progress.warn(`the previous session stays valid until it expires: ${error.message}`),
    )

    if (terminal.env.KEELSON_TOKEN) progress.warn('KEELSON_TOKEN is set and overrides this session')

    const token = requireResponseField(response.userToken, 'the session')
    const others = new Set(
      response.groups.map((group) => group.tenant).filter((one) => one && one !== token.tenant),
    )

    await session.print({
      json: UserToken.toJSON(token),
      names: [`userToken/${token.id}`],
      human({ nowMs, paint }) {
        const to = describe(paint)
        to.fields([
          ['Signed in as', token.user],
          ['Role', roleCodec.read(token.role, 'role')],
          ['Tenant', token.tenant ?? 'whole cluster'],
          ['Expires', until(token.expiresAt, nowMs)],
          ['Context', `${context.name} in ${context.path}`],
        ])

        if (others.size > 0) to.line(`Other choices for --tenant: ${[...others].join(', ')}`)
        return to.text()
      },
    })
  },
})

function isTemporary(error: unknown): error is KeelsonError {
  if (!(error instanceof KeelsonError)) return false

  const { code, reason } = error
  return code === 'UNAVAILABLE' || reason === 'provider-unavailable' || reason === 'rate-limited'
}

async function waitForApproval(
  { givenTimeoutMs = Infinity, progress, terminal: { clock, signal } }: Session,
  client: Client,
  { flowToken, intervalSeconds, validForSeconds }: BeginDeviceSignInResponse,
): Promise<FinishDeviceSignInResponse> {
  const deadline = clock.now() + Math.min(validForSeconds * 1000, givenTimeoutMs)
  let intervalMs = intervalSeconds * 1000
  while (clock.now() < deadline) {
    progress.show('Waiting for approval')
    await sleep(clock, intervalMs, signal)

    try {
      const response = await client.call(OidcServiceService.finishDeviceSignIn, { flowToken })
      if (response.token !== '') return response
      if (response.slowDown) intervalMs += SLOW_DOWN_MS
    } catch (error) {
      if (!isTemporary(error)) throw error

      progress.warn(`${error.message}; still waiting`)
    }
  }

  throw new KeelsonError('DEADLINE_EXCEEDED', 'the sign-in was not approved in time')
}
