import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { CommandRunner } from '@keelson/shared/exec'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { isPng } from './png.ts'
import { createScreenshotCapture } from './screenshots.ts'

let directory: string
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'keelson-screens-'))
})
afterEach(() => rmSync(directory, { recursive: true }))

/** Takes screenshots with a fake virsh that writes `file`, or fails with `stderr`. */
function screensOf(file: Uint8Array | undefined, stderr = '') {
  const started: (readonly string[])[] = []

  const run: CommandRunner['run'] = async ({ args = [] }) => {
    started.push(args)
    if (file) writeFileSync(args.at(-1)!, file)
    return { exitCode: file ? 0 : 1, stdout: '', stderr } as never
  }

  const runner = { run } as CommandRunner
  return {
    capture: createScreenshotCapture(runner, 'test:///default', join(directory, 'run')),
    started,
  }
}

it('converts a PPM screenshot from an old libvirt to PNG, and leaves no temporary file', async () => {
  const { capture, started } = screensOf(Buffer.from('P6\n1 1\n255\nabc'))
  const [one, other] = await Promise.all([capture('m1'), capture('m1')])
  expect(isPng(one)).toBe(true)
  expect(other).toBe(one)
  expect(started).toHaveLength(1)
  expect(readdirSync(join(directory, 'run'))).toEqual([])
})

it('explains a failed screenshot: a libvirt error, an oversized image or an unknown format', async () => {
  const absent = screensOf(undefined, "error: failed to get domain 'm1'\n")
  await expect(absent.capture('m1')).rejects.toThrow('is not running on its node')

  const refused = screensOf(undefined, 'error: no screen to take\nerror: more\n')
  await expect(refused.capture('m1')).rejects.toThrow(/^no screen to take$/)

  const noise = Buffer.from(
    Uint8Array.from({ length: 1_200 * 1_000 * 3 }, () => 256 * Math.random()),
  )

  const large = screensOf(Buffer.concat([Buffer.from('P6 1200 1000 255\n'), noise]))
  await expect(large.capture('m1')).rejects.toThrow(/has 3\.\d MiB, the limit is 3 MiB/)
  await expect(screensOf(Buffer.from('GIF')).capture('m1')).rejects.toThrow('neither PNG nor PPM')
  expect(existsSync(join(directory, 'run')) && readdirSync(join(directory, 'run'))).toEqual([])
})
