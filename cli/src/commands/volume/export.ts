import { VolumeServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { localName } from '@keelson/shared/model'
import { type Downloaded, saveDownload } from '../../files/index.ts'
import { exactSize, size, type View } from '../../output/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, type Session, streamEnd, text, toggle } from '../../verb/index.ts'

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
    const file = flags.outputFile ?? `${localName(name)}.qcow2`
    const target = { directory: session.terminal.directory, name: file, force: flags.force }
    await session.print(downloadView(file, await saveDownload(target, download(session, name))))
  },
})

/** The outcome of a command that has saved a file. */
export function downloadView(name: string, { path, sha256, sizeBytes }: Downloaded): View {
  const json = { file: path, sizeBytes: String(sizeBytes), sha256 }
  return { ...outcomeView(name, `written: ${exactSize(sizeBytes)}`, json), names: [`file/${path}`] }
}

async function* download(session: Session, name: string): AsyncGenerator<Uint8Array> {
  const client = await session.client()
  let receivedBytes = 0
  let totalBytes = 0
  const stream = client.stream(VolumeServiceService.exportVolume, { name }, streamEnd(session))
  for await (const { data, message, sizeBytes } of stream) {
    yield data
    receivedBytes += data.length
    totalBytes ||= Number(sizeBytes)

    const progress = message || `${size(BigInt(receivedBytes))} of ${size(sizeBytes)} received`
    session.progress.show(`volume/${name}: ${progress}`)
  }

  if (totalBytes === 0 || receivedBytes !== totalBytes) {
    throw new KeelsonError('ABORTED', `the export of volume "${name}" ended early; try again`)
  }
}
