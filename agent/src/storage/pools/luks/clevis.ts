/** Seals a pool's key to the TPM or to Tang servers. Keys pass only through stdin and stdout. */
import { randomBytes } from 'node:crypto'
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, requireTool } from '@keelson/shared/exec'
import { describeUnlocking, type PoolEncryption } from '@keelson/shared/model'

/** clevis sets no timeout of its own for a Tang server that drops packets. */
const TIMEOUT_MS = 60_000

/**
 * Generates a random 256-bit key, and returns it encrypted ("sealed") by clevis to the node's TPM
 * or to Tang servers, as a compact JWE.
 */
export async function createSealedKey(
  runner: CommandRunner,
  encryption: PoolEncryption,
  signal?: AbortSignal,
): Promise<string> {
  // The key also serves as the recovery key, so it is written as eight groups of hex digits.
  const key = Array.from({ length: 8 }, () => randomBytes(4).toString('hex')).join('-')
  const [pin, config] = clevisPinFor(encryption)
  const args = ['encrypt', pin, JSON.stringify(config)]
  try {
    if (encryption.tpm) await requireTool('clevis-encrypt-tpm2')

    const result = await runner.run({
      file: 'clevis',
      args,
      input: key,
      timeoutMs: TIMEOUT_MS,
      signal,
    })

    return result.stdout.trim()
  } catch (cause) {
    const hint = encryption.tpm ? 'the node needs a TPM 2.0' : 'check the URL and the thumbprint'
    throw clevisError(`cannot seal the key to ${describeUnlocking(encryption)}`, cause, hint)
  }
}

/** Returns the key in a JWE. Raises UNAVAILABLE if the TPM or Tang does not release it. */
export async function unsealKey(
  runner: CommandRunner,
  sealedKey: string,
  signal?: AbortSignal,
): Promise<string> {
  const command = { file: 'clevis', args: ['decrypt'], input: sealedKey, timeoutMs: TIMEOUT_MS }
  try {
    return (await runner.run({ ...command, signal })).stdout
  } catch (cause) {
    throw clevisError('cannot unseal the key', cause)
  }
}

/** Returns the clevis "pin" (its term for an unlocking method) and that pin's configuration. */
function clevisPinFor({ tang, tpm }: PoolEncryption): readonly [pin: string, config: object] {
  if (tpm) return ['tpm2', {}]

  const servers = tang.map(({ thumbprint, url }) => ({ url, thp: thumbprint }))
  if (servers.length === 1) return ['tang', servers[0]!]

  // Shamir's secret sharing with a threshold of 1: any one Tang server can unlock the key.
  return ['sss', { t: 1, pins: { tang: servers } }]
}

/**
 * Builds an UNAVAILABLE error for a failed clevis command. The command's output goes into the
 * message, because status reports show only the message of an error that caused another.
 */
function clevisError(problem: string, cause: unknown, ...details: string[]): KeelsonError {
  const error = KeelsonError.from(cause)
  const printed = error.details.filter((line) => !line.startsWith('command: '))
  const message = `${problem}: ${printed.join(' ') || error.message}`
  return new KeelsonError('UNAVAILABLE', message, { details })
}
