/** Takes VM screenshots through libvirt. */
import { mkdir, readFile, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { formatSize } from '@keelson/shared/model'
import { encodePng, isPng, readPpm } from './png.ts'

/** Returns a VM's screenshot as PNG, or throws the reason why it cannot. */
export type CaptureScreenshot = (vmUid: string) => Promise<Uint8Array>

/** Under AppArmor libvirt recompiles the profile of the VM first, which is slow on a busy node. */
const TIMEOUT_MS = 25_000
/** A screenshot must fit in one message to the coordinator. */
const MAX_BYTES = 3 * 2 ** 20

/**
 * Returns a function that takes a PNG screenshot of a VM with `virsh screenshot`. Its temporary
 * files go to `directory`.
 */
export function createScreenshotCapture(
  runner: CommandRunner,
  libvirtUri: string,
  directory: string,
): CaptureScreenshot {
  const inFlight = new Map<string, Promise<Uint8Array>>()
  let fileCount = 0

  async function capture(vmUid: string): Promise<Uint8Array> {
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const file = join(directory, `${process.pid}-${fileCount++}.screen`)
    const args = ['-q', '-c', libvirtUri, 'screenshot', vmUid, file]
    try {
      const options = { timeoutMs: TIMEOUT_MS, acceptExitCodes: [0, 1] }
      const { exitCode, stderr } = await runner.run({ file: 'virsh', args, ...options })
      if (exitCode !== 0) throw new KeelsonError('FAILED_PRECONDITION', explainVirshError(stderr))
      return await toPng(await readFile(file))
    } finally {
      await unlink(file).catch(() => undefined)
    }
  }

  return (vmUid) => {
    // Concurrent requests for one VM share a screenshot.
    const pending = inFlight.get(vmUid)
    if (pending) return pending

    const screenshot = capture(vmUid).finally(() => inFlight.delete(vmUid))
    inFlight.set(vmUid, screenshot)
    return screenshot
  }
}

/**
 * Converts a PPM screenshot to PNG, and returns a PNG unchanged. Throws for any other format, or if
 * the PNG is too large to send to the coordinator.
 */
async function toPng(file: Uint8Array): Promise<Uint8Array> {
  const decodedPpm = isPng(file) ? undefined : readPpm(file)
  if (!isPng(file) && !decodedPpm) {
    throw new KeelsonError('INTERNAL', 'libvirt wrote a screenshot that is neither PNG nor PPM')
  }

  const png = decodedPpm ? await encodePng(decodedPpm) : file
  if (png.length <= MAX_BYTES) return png

  const size = formatSize(png.length)
  const limit = formatSize(MAX_BYTES)
  throw new KeelsonError('RESOURCE_EXHAUSTED', `the screenshot has ${size}, the limit is ${limit}`)
}

/** virsh's first error message. Errors that would name the VM only by its UID are reworded. */
function explainVirshError(stderr: string): string {
  if (/failed to get domain|domain is not running/i.test(stderr)) {
    return 'the VM is not running on its node'
  }

  return /^error: (.*)$/m.exec(stderr)?.[1] ?? 'libvirt could not take a screenshot'
}
