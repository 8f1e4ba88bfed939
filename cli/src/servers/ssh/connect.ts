import { lookup } from 'node:dns/promises'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import {
  connectSsh,
  type RemoteHost,
  type SshAddress,
  type SshConnection,
  type SshHostKey,
  type SshOptions,
} from '@keelson/shared/exec'
import type { Terminal } from '../../terminal/index.ts'
import { type Session, text } from '../../verb/index.ts'
import { isSameServer, parseSshAddress, type SshTarget, sshUrl } from './address.ts'
import { resolveSshConfig, type SshConfig } from './config.ts'
import { readIdentities, secretPrompt } from './credentials.ts'
import { judgeHostKey, type KeyExpectations, type ListedKey, readListedKeys } from './host-keys.ts'
import { readKnownHosts, rememberHost } from './known-hosts.ts'

/** Flags of every command that logs in to nodes over SSH. */
export const sshLoginFlags = {
  identityFile: text('file', 'SSH private key to use in addition to those in ssh-agent', {
    complete: 'file',
  }),
  hostKey: text(
    'fingerprint',
    'expected SSH host key fingerprint, "SHA256:…" (default: ask on first use)',
  ),
} as const

/** Values of these flags. */
export interface SshLoginValues {
  readonly identityFile: string | undefined
  readonly hostKey: string | undefined
  /** For commands that log in to several servers: fingerprints to accept besides the saved ones. */
  readonly trustedKeys?: readonly string[]
  /** Replaces the question about a key that is seen for the first time. */
  readonly confirmNewKey?: (fingerprint: string) => Promise<boolean>
}

/** A server on which the CLI is logged in. */
export interface Login extends RemoteHost {
  /** The IP address that the connection arrived at, and the others of its host name. */
  addresses(): Promise<string[]>
}

type LoginSession = Pick<Session, 'progress' | 'terminal'>
type LoginOptions = Omit<SshOptions, 'isTrusted'>

/**
 * Connects. A new host's key must be given, listed in known_hosts or confirmed, and is then saved.
 * Throws FAILED_PRECONDITION if the host key differs or the user cannot be prompted, and the errors
 * of `connectSsh`.
 */
export async function connectHost(
  session: LoginSession,
  target: SshTarget,
  flags: SshLoginValues,
): Promise<Login> {
  const { terminal } = session
  const ssh = sshUrl(target)
  const config = await resolveSshConfig(terminal, target)
  const options = {
    ...optionsOf(session, config),
    identities: await readIdentities(terminal, config, flags.identityFile),
  }

  const entries = (await readKnownHosts(terminal)).filter((host) => isSameServer(host.ssh, ssh))
  const own = entries.find((host) => host.ssh === ssh)
  const expectations: KeyExpectations = {
    trusted: flags.trustedKeys ?? [],
    required: flags.hostKey,
    saved: (own ?? entries[0])?.key,
    listed: await readListedKeys(config),
  }

  // Once a key is accepted, every further attempt and key exchange must show the same one.
  let key = ''

  async function isTrusted({ fingerprint }: SshHostKey): Promise<boolean> {
    const verdict = judgeHostKey(ssh, fingerprint, {
      ...expectations,
      saved: key || expectations.saved,
    })
    if (verdict instanceof KeelsonError) throw verdict
    if (verdict === 'unknown' && !(await acceptsNewKey(fingerprint))) return false

    key = fingerprint
    return true
  }

  async function acceptsNewKey(fingerprint: string): Promise<boolean> {
    session.progress.clear()

    // A list of keys on the command line is meant to be complete.
    if (config.acceptsNewKeys && expectations.trusted.length === 0) {
      session.progress.note(`${ssh} has the new host key ${fingerprint}`)
      return true
    }

    return flags.confirmNewKey?.(fingerprint) ?? confirm(terminal, ssh, fingerprint)
  }

  const { connection, user } = await tryUsers(config, own?.user, (user) => {
    // Only ssh's own user is asked for a login password; root is a guess.
    const promptMethods = user === config.address.user ? (config.promptMethods ?? []) : []
    return tryKeyTypes(
      { ...config.address, user },
      { ...options, promptMethods, isTrusted },
      expectations.listed,
    )
  })

  if (own?.key !== key || own.user !== user) {
    await rememberHost(terminal, { ssh, key, node: own?.node ?? '', user }).catch((error) => {
      // A read-only hosts.yaml is enough as long as it has the key.
      if (key === expectations.saved) return

      connection.close()
      throw error
    })
  }

  return { ...connection, addresses: () => addressesOf(config, connection) }
}

/** Raises UNAVAILABLE unless the server accepts a new SSH connection. Does not log in. */
export async function probeSsh(session: LoginSession, url: string): Promise<void> {
  const config = await resolveSshConfig(session.terminal, parseSshAddress(url))

  try {
    await connectSsh(config.address, {
      ...optionsOf(session, config),
      isTrusted: async () => false,
    })
  } catch (error) {
    if (!isCode(error, 'FAILED_PRECONDITION')) throw error
  }
}

function optionsOf(session: LoginSession, config: SshConfig): LoginOptions {
  // The ssh for a jump host may ask its own questions.
  if (config.proxy) session.progress.clear()
  return {
    ...config,
    identities: [],
    askSecret: secretPrompt(session),
    signal: session.terminal.signal,
  }
}

/** Starts with the user of the last login, because servers block clients after failed ones. */
async function tryUsers(
  { users }: SshConfig,
  last: string | undefined,
  connect: (user: string) => Promise<SshConnection>,
): Promise<{ connection: SshConnection; user: string }> {
  const refusals: KeelsonError[] = []

  for (const user of new Set([...users.filter((one) => one === last), ...users])) {
    try {
      return { connection: await connect(user), user }
    } catch (error) {
      if (refusals.length === 0 && !isCode(error, 'PERMISSION_DENIED')) throw error

      refusals.push(KeelsonError.from(error))
    }
  }

  const [message = '', ...details] = new Set(
    refusals.flatMap((one) => [one.message, ...one.details]),
  )

  throw new KeelsonError('PERMISSION_DENIED', message, { details })
}

/**
 * A server has a key of each type, and known_hosts may list only one. The default type comes first,
 * because that is the one which --host-key and hosts.yaml usually name.
 */
async function tryKeyTypes(
  address: SshAddress,
  options: SshOptions,
  listed: readonly ListedKey[],
): Promise<SshConnection> {
  const hostKeyTypes = listed.filter(({ isRevoked }) => !isRevoked).map(({ type }) => type)
  let shownType = ''

  try {
    return await connectSsh(address, {
      ...options,
      isTrusted(key) {
        shownType = key.type
        return options.isTrusted(key)
      },
    })
  } catch (error) {
    const hasOtherType = hostKeyTypes.length > 0 && !hostKeyTypes.includes(shownType)
    if (!isCode(error, 'FAILED_PRECONDITION') || !hasOtherType) throw error

    return connectSsh(address, { ...options, hostKeyTypes }).catch((second: unknown) => {
      throw isCode(second, 'FAILED_PRECONDITION') ? error : second
    })
  }
}

async function addressesOf(
  { address, proxy }: SshConfig,
  { serverAddress }: SshConnection,
): Promise<string[]> {
  // Behind a proxy, the name may mean nothing or something else here.
  const resolved = proxy ? [] : await lookup(address.host, { all: true })
  return [serverAddress, ...resolved.map((one) => one.address)]
}

async function confirm(terminal: Terminal, ssh: string, fingerprint: string): Promise<boolean> {
  if (terminal.ask === undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `the SSH host key of ${ssh} is not known yet`, {
      details: [
        `its fingerprint is ${fingerprint}`,
        'compare on the host: ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub',
        `if it matches, pass --host-key ${fingerprint}`,
      ],
    })
  }

  const answer = await terminal.ask(
    `${ssh} has the host key ${fingerprint}\nTrust this key? [y/N] `,
  )

  return /^y(es)?$/i.test(answer.trim())
}
