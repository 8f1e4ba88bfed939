/** Reads the user's SSH keys, and asks for each password or passphrase once per command. */
import { readFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { SshCredentials, SshIdentity } from '@keelson/shared/exec'
import { decodeText } from '@keelson/shared/text'
import type { Terminal } from '../../terminal/index.ts'
import type { Session } from '../../verb/index.ts'
import type { SshConfig } from './config.ts'

/** The answers stay in memory only. */
const secrets = new WeakMap<Terminal, Map<string, string>>()

/** Undefined without a terminal. */
export function secretPrompt({
  progress,
  terminal,
}: Pick<Session, 'progress' | 'terminal'>): SshCredentials['askSecret'] {
  const { askSecret } = terminal
  if (!askSecret) return undefined

  const answers = secrets.get(terminal) ?? new Map<string, string>()
  secrets.set(terminal, answers)

  return async ({ id, isRetry, question }) => {
    const known = id && !isRetry ? answers.get(id) : undefined
    if (known) return known

    progress.clear()

    const answer = await askSecret(question)
    if (id) answers.set(id, answer)
    return answer
  }
}

/** The key of --identity-file, or else the configured keys that exist. */
export async function readIdentities(
  terminal: Terminal,
  { identityFiles }: SshConfig,
  given: string | undefined,
): Promise<SshIdentity[]> {
  const read = async (file: string): Promise<SshIdentity> => {
    const path = resolve(terminal.directory, file)
    const bytes = await readFile(path).catch((cause) => {
      throw new KeelsonError('INVALID_ARGUMENT', `cannot read ${path}`, { cause })
    })

    return { path, content: decodeText(bytes, path) }
  }

  if (given !== undefined) return [await read(given)]

  // A lone .pub file selects a key in ssh-agent.
  const found = identityFiles.map((file) =>
    read(file)
      .catch(() => read(`${file}.pub`))
      .catch(() => []),
  )

  return (await Promise.all(found)).flat()
}
