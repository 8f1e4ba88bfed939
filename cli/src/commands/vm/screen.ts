/** `keelson vm screenshot`: take a screenshot of a VM's display. */
import { writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { ConsoleServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { localName } from '@keelson/shared/model'
import { exactSize } from '../../output/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, text } from '../../verb/index.ts'

/** `vm screenshot`. */
export const screen = defineVerb({
  name: 'screenshot',
  summary: "take a screenshot of a VM's display",
  description:
    'Useful for diagnosing boot failures. On a terminal, saves a PNG named after the VM and ' +
    'the time in the current directory. Otherwise writes the PNG to standard output.',
  args: { name: argument('name of the VM', 'vm') },
  flags: {
    outputFile: text('file', 'file to write the PNG to; an existing file is overwritten'),
  },
  examples: [
    'vm screenshot web',
    'vm screenshot web --output-file web.png',
    'vm screenshot web | display',
  ],
  async run({ args: { name }, flags: { outputFile: file }, session }) {
    const { clock, directory, stdout } = session.terminal
    const client = await session.client()
    const { png } = await client.call(ConsoleServiceService.captureScreen, { virtualMachine: name })
    if (file === undefined && !stdout.isTTY && session.format === 'table') {
      stdout.write(png)
      return
    }

    const time = new Date(clock.now())
      .toISOString()
      .replace(/\.\d+Z$/, '')
      .replace(/\D/g, '')

    const target = file ?? `${localName(name)}-${time}.png`
    const path = resolve(directory, target)
    try {
      await writeFile(path, png, { flag: file === undefined ? 'wx' : 'w' })
    } catch (cause) {
      throw new KeelsonError('UNKNOWN', `cannot write ${target}`, { cause })
    }

    const json = { file: path, sizeBytes: String(png.length) }
    const outcome = `written: ${exactSize(png.length)}`
    await session.print({ ...outcomeView(target, outcome, json), names: [`file/${path}`] })
  },
})
