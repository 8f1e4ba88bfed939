/**
 * The admin CLI context that `--cli-context` asks for. Its token's secret is derived from the CA
 * key and the token's random ID, so that a standby, which cannot create tokens, can write it too.
 */
import { createHmac } from 'node:crypto'
import {
  type Authority,
  createUserToken,
  formatUserToken,
  hashSecret,
  type IssuedToken,
} from '@keelson/shared/pki'
import { sleep } from '@keelson/shared/runtime'
import type { Term } from './api/index.ts'
import { type CliContext, createContext, readContextToken, writeContext } from './config/index.ts'
import { createUserTokenCommand } from './kinds/index.ts'
import type { CoordinatorParts } from './parts.ts'
import type { Recall } from './recalled.ts'
import { addressOf } from './server-identity.ts'
import type { StateView } from './state/index.ts'
import { authenticate } from './users.ts'

const STANDBY_INTERVAL_MS = 500

interface Listener {
  readonly authority: Authority
  readonly port: number
}

/** On the leader: writes the context, or updates the addresses in an existing one. */
export async function offerContext(
  term: Term,
  parts: CoordinatorParts,
  listener: Listener,
): Promise<void> {
  const { options, clock, rng, log } = parts
  const { cliContext } = options
  if (cliContext === '') return
  const { admission, pipeline } = term
  let token = await readContextToken(cliContext)
  try {
    if (token !== undefined) authenticate(term, clock, token)
  } catch {
    log.warn({ path: cliContext }, 'the CLI context has a token of another cluster; replacing it')
    token = undefined
  }
  if (token === undefined) {
    const issued = deriveToken(pipeline.state, createUserToken(rng).id)
    await pipeline.submit(
      createUserTokenCommand(admission, 'controller/start', issued, {
        user: 'admin',
        role: 'admin',
        validForMs: 0,
      }),
    )
    token = issued.text
  }
  await writeContext(cliContext, contextOf(token, parts, listener))
}

/** Writes a missing context once a leader has created its token. Ends when `leading` settles. */
export async function offerContextAsStandby(
  recall: Recall,
  leading: Promise<unknown>,
  parts: CoordinatorParts,
  listener: Listener,
): Promise<void> {
  const { clock, log, options } = parts
  // Without --servers, the context would name only this standby.
  if (options.cliContext === '' || options.servers.length === 0) return
  const standby = new AbortController()
  const end = () => standby.abort()
  leading.then(end, end)
  try {
    for (;;) {
      await sleep(clock, STANDBY_INTERVAL_MS, standby.signal)
      if ((await readContextToken(options.cliContext)) !== undefined) return
      const state = recall()?.pipeline.state
      const token = state && findDerivedToken(state)
      if (token) return await createContext(options.cliContext, contextOf(token, parts, listener))
    }
  } catch (err) {
    if (!standby.signal.aborted) log.warn({ err }, 'cannot write the CLI context')
  }
}

function deriveToken(state: StateView, id: string): IssuedToken {
  const key = state.authority.get('ca')!.privateKeyPem
  const secret = createHmac('sha256', key).update(`admin context\n${id}`).digest('hex')
  return { id, text: formatUserToken({ id, secret }), secretHash: hashSecret(secret) }
}

function findDerivedToken(state: StateView): string | undefined {
  for (const { id, secretSha256, user } of state.userTokens.values()) {
    if (user !== 'admin') continue
    const derived = deriveToken(state, id)
    if (derived.secretHash === secretSha256) return derived.text
  }
  return undefined
}

function contextOf(
  token: string,
  { options }: CoordinatorParts,
  { authority, port }: Listener,
): CliContext {
  return {
    servers: options.servers.length > 0 ? options.servers : [addressOf(options, port, '127.0.0.1')],
    authority: authority.certificatePem,
    token,
  }
}
