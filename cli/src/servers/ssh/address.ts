/** Parses and formats SSH and coordinator addresses. */
import type { SshAddress } from '@keelson/shared/exec'
import { usageError } from '../../errors/index.ts'

/** Reads "ssh://root@10.0.0.5:22", or a part of it; raises INVALID_ARGUMENT. */
export function parseSshAddress(text: string): SshAddress {
  const url = URL.parse(text.includes('://') ? text : `ssh://${text}`)
  const isPlain = url?.protocol === 'ssh:' && url.hostname !== '' && /^\/?$/.test(url.pathname)
  if (!isPlain || url.password !== '')
    throw usageError(`"${text}" is not an address such as ssh://root@10.0.0.5`)
  return {
    user: decodeURIComponent(url.username) || 'root',
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: Number(url.port) || 22,
  }
}

/** Checks a coordinator's "host:port"; raises INVALID_ARGUMENT. */
export function checkServer(text: string): string {
  // It becomes a word of a script and of a settings file.
  if (/^([\w.-]+|\[[\da-fA-F:.]+\]):\d{1,5}$/.test(text)) return text
  throw usageError(`"${text}" is not HOST:PORT`)
}

/** The same as text, always written the same way. */
export function sshUrl({ user, host, port }: SshAddress): string {
  const name = host.includes(':') ? `[${host}]` : host
  return `ssh://${encodeURIComponent(user)}@${name}${port === 22 ? '' : `:${port}`}`
}
