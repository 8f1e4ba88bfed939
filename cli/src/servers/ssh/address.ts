import { usageError } from '../../errors/index.ts'

/** An SSH address as the user gave it. The user's SSH configuration supplies the rest. */
export interface SshTarget {
  /** An alias, name or IP address; IPv6 without brackets. */
  readonly host: string
  readonly user?: string | undefined
  readonly port?: number | undefined
}

/** Reads "ssh://root@10.0.0.5:22", or a part of it; raises INVALID_ARGUMENT. */
export function parseSshAddress(text: string): SshTarget {
  const url = URL.parse(text.includes('://') ? text : `ssh://${text}`)
  const isPlain =
    url?.protocol === 'ssh:' &&
    /^[\w[][\w.:+\]-]*$/.test(url.hostname) &&
    /^\/?$/.test(url.pathname)
  if (!isPlain || url.password !== '') {
    throw usageError(`"${text}" is not an address such as ssh://root@10.0.0.5`)
  }

  return {
    user: decodeURIComponent(url.username) || undefined,
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: Number(url.port) || undefined,
  }
}

/** Checks a coordinator's "host:port"; raises INVALID_ARGUMENT. */
export function checkServer(text: string): string {
  // It becomes a word of a script and of a settings file.
  if (/^([\w.-]+|\[[\da-fA-F:.]+\]):\d{1,5}$/.test(text)) return text
  throw usageError(`"${text}" is not HOST:PORT`)
}

/** The same as text, always written the same way. */
export function sshUrl({ user, host, port }: SshTarget): string {
  const name = host.includes(':') ? `[${host}]` : host
  return `ssh://${user ? `${encodeURIComponent(user)}@` : ''}${name}${port ? `:${port}` : ''}`
}

/** Whether two addresses name the same SSH server, with whichever users. */
export function isSameServer(one: string, other: string): boolean {
  const [a, b] = [parseSshAddress(one), parseSshAddress(other)]
  return a.host === b.host && (a.port ?? 22) === (b.port ?? 22)
}
