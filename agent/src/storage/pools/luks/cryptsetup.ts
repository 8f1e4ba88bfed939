/** Formats, opens, closes and erases LUKS2 disks with cryptsetup. Keys pass only through stdin. */
import { KeelsonError } from '@keelson/shared/errors'
import { type Command, type CommandRunner, exists } from '@keelson/shared/exec'

const LIMITS = { timeoutMs: 120_000, failureCode: 'FAILED_PRECONDITION' } as const
const BLKID_NOTHING_FOUND = 2
const WRONG_KEY = 2
const JWE_PARTS = ['protected', 'encrypted_key', 'iv', 'ciphertext', 'tag'] as const

/** Identifies an encrypted disk. */
export interface LuksHeader {
  readonly uuid: string
  /** UID of its pool. */
  readonly label: string
}

/**
 * Reads the UUID and label of a LUKS disk; undefined if the disk is missing or has no LUKS header.
 */
export async function readHeader(
  runner: CommandRunner,
  disk: string,
): Promise<LuksHeader | undefined> {
  if (!(await exists(disk))) return undefined

  const { stdout } = await runner.run({
    file: 'blkid',
    args: ['--probe', '--match-types', 'crypto_LUKS', '--output', 'export', disk],
    acceptExitCodes: [0, BLKID_NOTHING_FOUND],
    ...LIMITS,
  })

  const uuid = /^UUID=([0-9a-f-]{36})$/m.exec(stdout)?.[1]
  return uuid ? { uuid, label: /^LABEL=(.*)$/m.exec(stdout)?.[1] ?? '' } : undefined
}

/** Writes a new header, which destroys the disk's contents. */
export async function formatDisk(
  runner: CommandRunner,
  disk: string,
  { label, uuid }: LuksHeader,
  key: string,
): Promise<void> {
  const args = [
    'luksFormat',
    '--type=luks2',
    '--cipher=aes-xts-plain64',
    '--key-size=512',
    // Guests and DRBD peers must see the sector size that they would without encryption.
    '--sector-size=512',
    // A random 256-bit key gains nothing from stretching.
    '--pbkdf=pbkdf2',
    '--pbkdf-force-iterations=1000',
    `--uuid=${uuid}`,
    `--label=${label}`,
    '--key-file=-',
    disk,
  ]

  await runner.run({ ...cryptsetup(args), input: key })
}

/**
 * Stores a disk's sealed (TPM- or Tang-encrypted) key as a token in its LUKS header, in the format
 * of `clevis luks bind`.
 */
export async function writeToken(
  runner: CommandRunner,
  disk: string,
  sealedKey: string,
): Promise<void> {
  // The key is a compact JWE, whose parts are separated by dots. The token holds them by name.
  const parts = sealedKey.split('.')
  const jwe = Object.fromEntries(JWE_PARTS.map((name, index) => [name, parts[index]]))
  const input = JSON.stringify({ type: 'clevis', keyslots: ['0'], jwe })
  await runner.run({ ...cryptsetup(['token', 'import', '--token-id=0', disk]), input })
}

/** Reads the sealed key that `writeToken` stored. */
export async function readToken(runner: CommandRunner, disk: string): Promise<string> {
  const { stdout } = await runner.run(cryptsetup(['token', 'export', '--token-id=0', disk]))
  const { jwe } = JSON.parse(stdout) as { jwe: Record<string, string> }
  return JWE_PARTS.map((name) => jwe[name]).join('.')
}

/** The decrypted device. clevis and systemd use the same name. */
export function decryptedDevicePath(uuid: string): string {
  return `/dev/mapper/luks-${uuid}`
}

/** Opens a disk unless it is open. Raises INVALID_ARGUMENT for a wrong key. */
export async function openDisk(
  runner: CommandRunner,
  disk: string,
  uuid: string,
  key: string,
): Promise<void> {
  if (await exists(decryptedDevicePath(uuid))) return

  const command = cryptsetup(['open', '--allow-discards', '--key-file=-', disk, `luks-${uuid}`])
  const { exitCode } = await runner.run({ ...command, input: key, acceptExitCodes: [0, WRONG_KEY] })
  if (exitCode === WRONG_KEY) {
    throw new KeelsonError('INVALID_ARGUMENT', `the key does not unlock ${disk}`)
  }
}

/** Closes the decrypted device of the LUKS disk with this UUID, if it is open. */
export async function closeDisk(runner: CommandRunner, uuid: string): Promise<void> {
  if (await exists(decryptedDevicePath(uuid))) {
    await runner.run(cryptsetup(['close', `luks-${uuid}`]))
  }
}

/** Destroys the key slots, after which no key decrypts the disk. */
export async function eraseKeys(runner: CommandRunner, disk: string): Promise<void> {
  await runner.run(cryptsetup(['erase', disk]))
}

/** Builds a non-interactive cryptsetup command. */
function cryptsetup(args: readonly string[]): Command {
  // In a container, cryptsetup would wait forever on a semaphore that the host's udev cannot see.
  const env = process.env.KEELSON_CONTAINER === '1' ? { DM_DISABLE_UDEV: '1' } : {}
  return { file: 'cryptsetup', args: ['--batch-mode', ...args], env, ...LIMITS }
}
