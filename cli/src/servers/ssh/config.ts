/** Resolves an SSH address with `ssh -G`, so that OpenSSH itself reads the user's configuration. */
import { existsSync } from 'node:fs'
import { hostname, userInfo } from 'node:os'
import { join } from 'node:path'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import {
  createLocalRunner,
  quoteShellWord,
  type SshAddress,
  type SshCredentials,
  type SshProxy,
} from '@keelson/shared/exec'
import type { Terminal } from '../../terminal/index.ts'
import type { SshTarget } from './address.ts'

/** What `ssh` would use for an address. */
export interface SshConfig
  extends Pick<SshCredentials, 'agentSocket' | 'identitiesOnly' | 'promptMethods'> {
  readonly address: SshAddress
  /** The users to try, in order. */
  readonly users: readonly string[]
  readonly proxy: SshProxy | undefined
  readonly identityFiles: readonly string[]
  readonly knownHostsFiles: readonly string[]
  /** The server's name in those files. */
  readonly knownHostsName: string
  readonly acceptsNewKeys: boolean
  readonly connectTimeoutMs: number
}

/** The values of each keyword, which is in lower case. */
type Settings = Readonly<Record<string, readonly string[] | undefined>>

const USUAL_KEYS = ['id_ed25519', 'id_ecdsa', 'id_rsa'].map((name) => `~/.ssh/${name}`)
const CONNECT_SECONDS = 20

/** Raises INVALID_ARGUMENT if OpenSSH rejects its configuration. Uses defaults without OpenSSH. */
export async function resolveSshConfig(terminal: Terminal, target: SshTarget): Promise<SshConfig> {
  const settings = await readSettings(terminal, target)
  const one = (keyword: string): string | undefined => settings[keyword]?.[0]
  const address: SshAddress = {
    host: one('hostname') ?? target.host,
    port: Number(one('port') ?? target.port ?? 22),
    user: one('user') ?? target.user ?? 'root',
  }

  const tokens = tokensOf(terminal, target, address)
  const expandPath = (path: string): string =>
    path
      .replace(/^~(?=\/)/, '%d')
      .replace(
        /%(.)|\$\{(\w+)\}/g,
        (all, token, name) => tokens[token] ?? terminal.env[name] ?? all,
      )

  const identitiesOnly = one('identitiesonly') === 'yes'
  const identityFiles = [...(settings.identityfile ?? []), ...(identitiesOnly ? [] : USUAL_KEYS)]

  // The paths are printed on one line without quotes.
  const knownHostsFiles = ['userknownhostsfile', 'globalknownhostsfile'].flatMap(
    (keyword) => one(keyword)?.split(/ (?=[/~])/) ?? [],
  )

  const agentSocket = agentSocketOf(terminal, one('identityagent'))

  return {
    address,
    users: target.user ? [target.user] : usersToTry(address.user, localAccount()?.username),
    proxy: proxyOf(terminal, settings, tokens),
    agentSocket: agentSocket && expandPath(agentSocket),
    identitiesOnly,
    identityFiles: [...new Set(identityFiles.map(expandPath))],
    promptMethods: (['password', 'keyboard-interactive'] as const).filter(
      (method) =>
        one(method === 'password' ? 'passwordauthentication' : 'kbdinteractiveauthentication') !==
        'no',
    ),
    knownHostsFiles: knownHostsFiles.map(expandPath),
    knownHostsName:
      one('hostkeyalias') ??
      (address.port === 22 ? address.host : `[${address.host}]:${address.port}`),
    acceptsNewKeys: ['accept-new', 'false'].includes(one('stricthostkeychecking') ?? ''),
    connectTimeoutMs: 1_000 * (Number(one('connecttimeout')) || CONNECT_SECONDS),
  }
}

/**
 * An address without a user works both as root and as ssh's user. ssh reports the local user name
 * when none is configured, and root is the more likely account then.
 */
export function usersToTry(resolved: string, local: string | undefined): string[] {
  return [...new Set(resolved === local ? ['root', resolved] : [resolved, 'root'])]
}

/** Undefined for a user ID without an account, as in some containers. ssh cannot run then. */
function localAccount(): { readonly username: string; readonly homedir: string } | undefined {
  try {
    return userInfo()
  } catch {
    return undefined
  }
}

/** ssh ignores HOME, but the CLI takes all other files from there. */
function configArguments({ homeDirectory }: Terminal): string[] {
  const file = join(homeDirectory, '.ssh/config')
  return homeDirectory !== localAccount()?.homedir && existsSync(file) ? ['-F', file] : []
}

async function readSettings(
  terminal: Terminal,
  { host, port, user }: SshTarget,
): Promise<Settings> {
  if (!localAccount()) return {}

  const overrides = [...(user ? ['-l', user] : []), ...(port ? ['-p', String(port)] : [])]
  const result = await createLocalRunner()
    .run({
      file: 'ssh',
      args: ['-G', '-T', ...configArguments(terminal), ...overrides, '--', host],
      env: terminal.env as Record<string, string>,
      timeoutMs: 60_000,
      signal: terminal.signal,
    })
    .catch((error: unknown) => {
      terminal.signal.throwIfAborted()
      if (isCode(error, 'FAILED_PRECONDITION')) return undefined

      const { details } = KeelsonError.from(error)
      throw new KeelsonError('INVALID_ARGUMENT', `ssh rejects its configuration for ${host}`, {
        details,
      })
    })

  const settings: Record<string, string[]> = {}
  for (const [, keyword = '', value = ''] of result?.stdout.matchAll(/^(\S+) (.*)$/gm) ?? []) {
    settings[keyword] = [...(settings[keyword] ?? []), value]
  }

  return settings
}

/** The tokens that `ssh -G` leaves unexpanded; see ssh_config(5). */
function tokensOf(
  { homeDirectory }: Terminal,
  target: SshTarget,
  { host, port, user }: SshAddress,
): Record<string, string> {
  return {
    '%': '%',
    d: homeDirectory,
    h: host,
    l: hostname(),
    n: target.host,
    p: String(port),
    r: user,
    u: localAccount()?.username ?? '',
  }
}

function agentSocketOf({ env }: Terminal, setting = 'SSH_AUTH_SOCK'): string | undefined {
  if (setting === 'none') return undefined
  return /^(SSH_AUTH_SOCK|\$\w+)$/.test(setting) ? env[setting.replace('$', '')] : setting
}

/** Like OpenSSH, this turns ProxyJump into `ssh -W`, so jump hosts can use all of its features. */
function proxyOf(
  terminal: Terminal,
  settings: Settings,
  tokens: Record<string, string>,
): SshProxy | undefined {
  const { env } = terminal
  const quoted = (word: string): string =>
    /^[\w.:@%+-]+$/.test(word) ? word : quoteShellWord(word)

  const expand = (text: string): string =>
    text.replace(/%(.)/g, (all, token) => quoted(tokens[token] ?? all))

  const [command] = settings.proxycommand ?? []
  if (command) return { name: 'its ProxyCommand', command: expand(command), env }

  const [jumps] = settings.proxyjump ?? []
  if (!jumps) return undefined

  const hops = expand(jumps).split(',')
  const last = hops.pop()
  const words = ['ssh', ...configArguments(terminal), '-W', `[${tokens.h}]:${tokens.p}`]
  if (hops.length > 0) words.push('-J', hops.join(','))
  if (!terminal.ask) words.push('-o', 'BatchMode=yes')

  // A hop has the form [user@]host[:port], but ssh takes the port as an option.
  const [, destination = '', port] = /^(.*?)(?::(\d+))?$/.exec(last ?? '') ?? []
  words.push(...(port ? ['-p', port] : []), '--', destination.replace(/[[\]]/g, ''))

  return { name: `the jump host ${jumps}`, command: words.map(quoted).join(' '), env }
}
