/** Opens an SSH connection with the administrator's keys, and verifies the host key. */
import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { connectSsh, type RemoteHost, type SshAddress } from '@keelson/shared/exec'
import type { Terminal } from '../../terminal/index.ts'
import { type Session, text } from '../../verb/index.ts'
import { sshUrl } from './address.ts'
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
}

/** Keys that ssh itself would try. */
const USUAL_KEYS = ['id_ed25519', 'id_ecdsa', 'id_rsa']
const CONNECT_TIMEOUT_MS = 20_000

/**
 * Connects. A new host's key must be given or confirmed by the user, and is then saved. Throws
 * FAILED_PRECONDITION if the host key differs or the user cannot be prompted, and the errors of
 * `connectSsh`.
 */
export async function connectHost(
  session: Session,
  address: SshAddress,
  flags: SshLoginValues,
): Promise<RemoteHost> {
  const { terminal } = session
  const ssh = sshUrl(address)
  const known = (await readKnownHosts(terminal)).find((host) => host.ssh === ssh)
  const expected = flags.hostKey ?? known?.key
  let shown = ''
  const host = await connectSsh(address, {
    privateKeys: await privateKeys(terminal, flags.identityFile),
    agentSocket: terminal.env.SSH_AUTH_SOCK,
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    signal: terminal.signal,
    async isTrusted(fingerprint) {
      shown = fingerprint
      if (flags.trustedKeys?.includes(fingerprint)) return true
      if (expected === undefined) return confirm(terminal, ssh, fingerprint)
      if (fingerprint === expected) return true
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `the SSH host key of ${ssh} does not match the expected key`,
        {
          details: [
            `expected ${expected}`,
            `shown    ${fingerprint}`,
            'the server was reinstalled or the connection is intercepted; verify the key and pass it with --host-key',
          ],
        },
      )
    },
  })
  if (known?.key !== shown)
    await rememberHost(terminal, { ssh, key: shown, node: known?.node ?? '' })
  return host
}

async function confirm(terminal: Terminal, ssh: string, fingerprint: string): Promise<boolean> {
  if (terminal.ask === undefined)
    throw new KeelsonError('FAILED_PRECONDITION', `the SSH host key of ${ssh} is not known yet`, {
      details: [
        `its fingerprint is ${fingerprint}`,
        'compare on the host: ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub',
        `if it matches, pass --host-key ${fingerprint}`,
      ],
    })
  const answer = await terminal.ask(
    `${ssh} has the host key ${fingerprint}\nTrust this key? [y/N] `,
  )
  return /^y(es)?$/i.test(answer.trim())
}

async function privateKeys(terminal: Terminal, file: string | undefined): Promise<string[]> {
  if (file !== undefined) {
    const path = resolve(terminal.directory, file)
    return [
      await readFile(path, 'utf8').catch((cause) => {
        throw new KeelsonError('INVALID_ARGUMENT', `cannot read ${path}`, { cause })
      }),
    ]
  }
  const paths = USUAL_KEYS.map((name) => join(terminal.homeDirectory, '.ssh', name))
  const keys = await Promise.all(paths.map((path) => readFile(path, 'utf8').catch(() => '')))
  return keys.filter((key) => key !== '')
}
