/** `keelson volume export`: export a volume to a qcow2 file. */
import { createHash, randomUUID } from 'node:crypto'
import { lstat, open, rename, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { VolumeServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { localName } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { exactSize, size } from '../../output/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, type Session, streamEnd, text, toggle } from '../../verb/index.ts'

interface Written {
  readonly sizeBytes: number
  readonly sha256: string
}

export const exportVolume = defineVerb({
  name: 'export',
  summary: 'export a volume to a qcow2 file',
  description:
    'Takes a temporary snapshot and streams it to a local file, leaving out blocks of zeros. ' +
    'The file appears only when it is complete.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    outputFile: text('file', 'file to write (default: NAME.qcow2)', { complete: 'file' }),
    force: toggle('overwrite an existing file'),
  },
  examples: [
    'volume export data',
    'volume export web-root --output-file web.qcow2 --force -o json',
  ],
  async run({ args: { name }, flags, session }) {
    const target = flags.outputFile ?? `${localName(name)}.qcow2`
    const path = resolve(session.terminal.directory, target)
    await checkTarget(target, path, flags.force)

    const partial = `${path}.${randomUUID().slice(0, 8)}.part`
    let written: Written
    try {
      written = await download(session, name, partial)
      await checkTarget(target, path, flags.force)
      await rename(partial, path)
      await using directory = await open(dirname(path))
      await directory.sync()
    } catch (cause) {
      await rm(partial, { force: true })
      if (cause instanceof KeelsonError) throw cause
      throw new KeelsonError('UNKNOWN', `cannot write ${target}`, { cause })
    }

    const json = { file: path, sizeBytes: String(written.sizeBytes), sha256: written.sha256 }
    const outcome = `written: ${exactSize(written.sizeBytes)}`
    await session.print({ ...outcomeView(target, outcome, json), names: [`file/${path}`] })
  },
})

async function checkTarget(target: string, path: string, force: boolean): Promise<void> {
  const existing = await lstat(path).catch(() => undefined)
  if (target === '-' || existing?.isFile() === false) {
    throw usageError(`--output-file ${target} is not a regular file`)
  }

  if (existing && !force) {
    throw new KeelsonError('ALREADY_EXISTS', `${target} already exists`, {
      details: ['choose another file with --output-file, or overwrite it with --force'],
    })
  }
}

async function download(session: Session, name: string, path: string): Promise<Written> {
  await using file = await open(path, 'wx', 0o600)
  const client = await session.client()
  const hash = createHash('sha256')
  let receivedBytes = 0
  let totalBytes = 0
  const stream = client.stream(VolumeServiceService.exportVolume, { name }, streamEnd(session))
  for await (const { data, message, sizeBytes } of stream) {
    await file.writeFile(data)
    hash.update(data)
    receivedBytes += data.length
    totalBytes ||= Number(sizeBytes)

    const progress = message || `${size(BigInt(receivedBytes))} of ${size(sizeBytes)} received`
    session.progress.show(`volume/${name}: ${progress}`)
  }

  if (totalBytes === 0 || receivedBytes !== totalBytes) {
    throw new KeelsonError('ABORTED', `the export of volume "${name}" ended early; try again`)
  }

  await file.sync()
  return { sizeBytes: totalBytes, sha256: hash.digest('hex') }
}
