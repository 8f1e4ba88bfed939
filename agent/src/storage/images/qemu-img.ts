/** Runs qemu-img in the sandbox, with a fixed format and without backing files. */
import { randomUUID } from 'node:crypto'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandResult, CommandRunner } from '@keelson/shared/exec'
import type { ImageFormat } from './inspect.ts'
import { SANDBOX_ID, sandboxCommand, timeLimitMs } from './sandbox.ts'

/** An image file whose header has been inspected. */
export interface ImageInput {
  readonly runner: CommandRunner
  readonly path: string
  readonly format: ImageFormat
  readonly signal: AbortSignal
}

/** Exit codes of `qemu-img check`. */
const CORRUPT = 2
const LEAKS = 3

/** The data size of a command that reads only metadata, which gets the shortest time limit. */
const METADATA_ONLY = 0

/** The virtual size. Throws DATA_LOSS if the image cannot be opened. */
export async function readVirtualSize(input: ImageInput): Promise<number> {
  const result = await runQemuImg(input, ['info', '--output=json', sourceOf(input)], METADATA_ONLY)
  if (result.exitCode !== 0) throw damaged(causeOf(result))
  return Number(JSON.parse(result.stdout)['virtual-size'])
}

/** Checks the metadata and reads all data. Throws DATA_LOSS if either is damaged. */
export async function verifyImage(input: ImageInput, sizeBytes: number): Promise<void> {
  // A conversion alone would turn the missing end of a truncated file into zeros.
  const check = await runQemuImg(input, ['check', '--output=json', sourceOf(input)], METADATA_ONLY)
  if (check.exitCode === CORRUPT) {
    throw damaged(`${JSON.parse(check.stdout).corruptions} of its parts are missing`)
  }

  // Leaked clusters only waste space, so they are accepted.
  if (check.exitCode !== 0 && check.exitCode !== LEAKS) throw damaged(causeOf(check))

  // Read all data by converting the image to QEMU's null driver, which discards it.
  const discard = ['--target-is-zero', '--target-image-opts', `driver=null-co,size=${sizeBytes}`]
  const read = await runQemuImg(input, ['convert', '-n', sourceOf(input), ...discard], sizeBytes)
  if (read.exitCode !== 0) throw damaged(causeOf(read))
}

/** Writes the disk to a block device. Throws UNAVAILABLE if that fails. */
export async function convertImage(
  input: ImageInput,
  sizeBytes: number,
  device: string,
): Promise<void> {
  await using target = await openForSandbox(input.runner, device)

  // The sandboxed qemu-img inherits the image as descriptor 3, and the target as descriptor 4.
  // `-n` writes to the existing target, and `-t none` bypasses the page cache.
  const args = ['convert', '-n', '-t', 'none', '-O', 'raw', sourceOf(input), '/proc/self/fd/4']
  const result = await runQemuImg(input, args, sizeBytes, [target.fd])
  if (result.exitCode !== 0) {
    throw new KeelsonError('UNAVAILABLE', `cannot write the image: ${causeOf(result)}`)
  }

  await target.sync()
}

/** The qemu-img argument that opens the image from inherited descriptor 3, with a fixed format. */
function sourceOf({ format }: ImageInput): string {
  const file = { driver: 'file', filename: '/proc/self/fd/3' }
  // An explicit null stops QEMU from opening a backing file that the image names.
  const backing = format === 'qcow2' || format === 'vmdk' ? null : undefined
  return `json:${JSON.stringify({ driver: format, file, backing })}`
}

/**
 * Runs qemu-img in the sandbox, with the image as descriptor 3 and `outputs` as the descriptors
 * after it. `sizeBytes` is the amount of data to process, which sets the time limit. The caller
 * must check the exit code.
 */
async function runQemuImg(
  { path, runner, signal }: ImageInput,
  args: readonly string[],
  sizeBytes: number,
  outputs: readonly number[] = [],
): Promise<CommandResult> {
  await using file = await open(path)
  // The sandbox user must be able to reopen the descriptor. The private directory keeps others out.
  await file.chmod(0o644)

  const result = await runner.run({
    ...(await sandboxCommand('qemu-img', args)),
    descriptors: [file.fd, ...outputs],
    signal,
    timeoutMs: timeLimitMs(sizeBytes),
    acceptExitCodes: [0, 1, CORRUPT, LEAKS],
    // A command with an output can fail because of that device. Otherwise the image is at fault.
    failureCode: outputs.length > 0 ? 'UNAVAILABLE' : 'DATA_LOSS',
  })

  const hasSandboxFailed = /^(prlimit|unshare|setpriv): /.test(result.stderr)
  if (hasSandboxFailed) {
    throw new KeelsonError('FAILED_PRECONDITION', `cannot confine qemu-img: ${causeOf(result)}`)
  }

  return result
}

/**
 * Opens a block device for qemu-img, which runs as an unprivileged sandbox user and reopens the
 * descriptor through /proc/self/fd. Reopening checks the permissions of the device node. So this
 * opens a temporary copy of the node and gives that to the sandbox user; the real node is
 * unchanged.
 */
async function openForSandbox(runner: CommandRunner, device: string): Promise<FileHandle> {
  const path = `/dev/.keelson-image-${randomUUID()}`
  try {
    await runner.run({ file: 'cp', args: ['--archive', device, path], timeoutMs: 60_000 })
    const file = await open(path, 'r+')

    // Unlink the node before the sandbox user owns it, so that only the descriptor leads to it.
    await rm(path)
    await file.chown(SANDBOX_ID, SANDBOX_ID)
    return file
  } finally {
    await rm(path, { force: true })
  }
}

/** The first line of qemu-img's error output, without its prefix and limited in length. */
function causeOf({ stderr }: CommandResult): string {
  const [line = ''] = stderr.trim().split('\n')
  return line.replace(/^qemu-img: (Could not open '.*?': )?/, '').slice(0, 300)
}

function damaged(cause: string): KeelsonError {
  return new KeelsonError('DATA_LOSS', `the image is damaged or truncated: ${cause}`)
}
