/** Judges a host key by the command line, the CLI's saved keys and OpenSSH's known_hosts files. */
import { existsSync } from 'node:fs'
import { KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner, parseHostKey, type SshHostKey } from '@keelson/shared/exec'
import type { SshConfig } from './config.ts'

/** A line of a known_hosts file. */
export interface ListedKey extends SshHostKey {
  readonly file: string
  readonly isRevoked: boolean
}

/** What is known about a server's key. */
export interface KeyExpectations {
  /** From the --host-key of a command with several servers. */
  readonly trusted: readonly string[]
  /** From the --host-key of a command with one server. */
  readonly required: string | undefined
  /** From the CLI's last login. */
  readonly saved: string | undefined
  readonly listed: readonly ListedKey[]
}

/** `ssh-keygen` does the search, because names can be hashed or patterns. */
export async function readListedKeys({
  knownHostsFiles,
  knownHostsName,
}: SshConfig): Promise<ListedKey[]> {
  const keys: ListedKey[] = []

  for (const file of knownHostsFiles.filter((path) => existsSync(path))) {
    const { stdout } = await createLocalRunner().run({
      file: 'ssh-keygen',
      args: ['-F', knownHostsName, '-f', file],
      acceptExitCodes: [0, 1],
      timeoutMs: 60_000,
    })

    for (const [, revoked, key = ''] of stdout.matchAll(
      /^\s*(@revoked\s+)?[^#@\s]\S*\s+\S+\s+(\S+)/gm,
    )) {
      keys.push({ ...parseHostKey(Buffer.from(key, 'base64')), file, isRevoked: Boolean(revoked) })
    }
  }

  return keys
}

/** An error for a key that is revoked or has changed; no prompt or setting overrides that. */
export function judgeHostKey(
  url: string,
  shown: string,
  { listed, required, saved, trusted }: KeyExpectations,
): 'trusted' | 'unknown' | KeelsonError {
  const revoked = listed.find(({ fingerprint, isRevoked }) => isRevoked && fingerprint === shown)
  if (revoked) {
    return new KeelsonError(
      'FAILED_PRECONDITION',
      `the SSH host key of ${url} is revoked in ${revoked.file}`,
      {
        details: ['generate new host keys on the server'],
      },
    )
  }

  if (trusted.includes(shown)) return 'trusted'

  // A saved key outranks known_hosts, to which ssh may have added a new key without asking.
  let expected: readonly Pick<ListedKey, 'file' | 'fingerprint'>[] = listed.filter(
    ({ isRevoked }) => !isRevoked,
  )
  if (required) expected = [{ fingerprint: required, file: '--host-key' }]
  else if (saved) expected = [{ fingerprint: saved, file: 'hosts.yaml' }]

  if (expected.length === 0) return 'unknown'
  if (expected.some(({ fingerprint }) => fingerprint === shown)) return 'trusted'

  return new KeelsonError(
    'FAILED_PRECONDITION',
    `the SSH host key of ${url} does not match the expected key`,
    {
      details: [
        ...expected.map(({ file, fingerprint }) => `expected ${fingerprint} (${file})`),
        `shown    ${shown}`,
        'the server was reinstalled or the connection is intercepted; verify the key and pass it with --host-key',
      ],
    },
  )
}
