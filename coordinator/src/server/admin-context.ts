/**
 * Writes the administrator's CLI connection settings to the file named by `--cli-context`. Its
 * token's secret is derived from the CA key and the token's random ID, so that a standby, which
 * cannot create tokens, can write it too.
 */
import { createUserToken } from '@keelson/shared/pki'
import { sleep } from '@keelson/shared/runtime'
import type { Term } from '../api/index.ts'
import { authenticate } from '../auth/authentication.ts'
import {
  deriveAdminToken,
  findDerivedToken,
  type Keyring,
  type LoadedCas,
} from '../auth/authority/index.ts'
import { advertisedAddress } from '../auth/server-identity.ts'
import {
  type CliContext,
  createContext,
  readContextToken,
  updateContextAuthority,
  writeContext,
} from '../config/index.ts'
import { createUserTokenCommand } from '../kinds/index.ts'
import type { CoordinatorDeps } from './dependencies.ts'
import type { LastKnownTerm } from './last-known-state.ts'

const STANDBY_INTERVAL_MS = 500

interface Listener {
  readonly keyring: Keyring
  readonly port: number
}

/** On the leader: writes the context, or updates the addresses in an existing one. */
export async function writeAdminContext(
  term: Term,
  deps: CoordinatorDeps,
  listener: Listener,
): Promise<void> {
  const { options, clock, rng, log } = deps
  const { cliContext } = options
  if (cliContext === '') return

  const { admission, pipeline } = term
  await listener.keyring.refresh(pipeline)

  let token = await readContextToken(cliContext)
  try {
    if (token !== undefined) authenticate(term, clock, token)
  } catch {
    log.warn({ path: cliContext }, 'the CLI context has a token of another cluster; replacing it')
    token = undefined
  }

  if (token === undefined) {
    const issued = deriveAdminToken(pipeline.state.authority.get('ca')!, createUserToken(rng).id)
    await pipeline.submit(
      createUserTokenCommand(admission, 'controller/start', issued, {
        user: 'admin',
        role: 'admin',
        validForMs: 0,
      }),
    )
    token = issued.text
  }

  await writeContext(cliContext, contextOf(token, deps, listener))
}

/** Writes a missing context once a leader has created its token. Ends when `leading` settles. */
export async function writeAdminContextAsStandby(
  recall: LastKnownTerm,
  leading: Promise<unknown>,
  deps: CoordinatorDeps,
  listener: Listener,
): Promise<void> {
  const { clock, log, options } = deps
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
      if (token) return await createContext(options.cliContext, contextOf(token, deps, listener))
    }
  } catch (err) {
    if (!standby.signal.aborted) log.warn({ err }, 'cannot write the CLI context')
  }
}

/** Keeps the CAs of an existing context current, including rotations that it missed while down. */
export async function syncContextCaBundle(
  keyring: Keyring,
  { log, options: { cliContext } }: CoordinatorDeps,
): Promise<void> {
  if (cliContext === '') return

  const update = ({ bundlePem }: LoadedCas) =>
    updateContextAuthority(cliContext, bundlePem).catch((err) =>
      log.warn({ err }, 'cannot update the CA certificates in the CLI context'),
    )

  keyring.onNewBundle(update)
  const { next, rotated } = keyring.current().record
  if (next ?? rotated) await update(keyring.current())
}

function contextOf(
  token: string,
  { options }: CoordinatorDeps,
  { keyring, port }: Listener,
): CliContext {
  return {
    servers:
      options.servers.length > 0
        ? options.servers
        : [advertisedAddress(options, port, '127.0.0.1')],
    authority: keyring.current().bundlePem,
    token,
  }
}
