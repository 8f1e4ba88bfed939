/**
 * Puts the CLI's chunks into one file, as functions that `cli-loader.cjs` calls on demand. A
 * command needs about 70 chunks, and loading them as files takes longer than running them.
 */
import { readFileSync } from 'node:fs'
import type { OutputChunk, Plugin } from 'rolldown'

/** The CLI's entry point in the source tree. */
export const CLI_SOURCE = 'cli/src/main.ts'

/** Replaces the CommonJS chunks with cli-chunks.js, and the entry point with the loader. */
export const cliArchive: Plugin = {
  name: 'cli-archive',
  generateBundle(_, bundle) {
    const chunks = Object.values(bundle).filter((file) => file.type === 'chunk')
    const entry = chunks.find(({ facadeModuleId }) => facadeModuleId?.endsWith(CLI_SOURCE))
    if (!entry) return this.error(`${CLI_SOURCE} is not an entry point`)

    const members = chunks.map(wrapChunk).join(',\n')
    const source = toAscii(`({ entry: './${entry.fileName}', chunks: {\n${members}\n} })\n`)
    this.emitFile({ type: 'asset', fileName: 'cli-chunks.js', source })

    for (const chunk of chunks) {
      if (chunk !== entry) delete bundle[chunk.fileName]
    }

    entry.code = readFileSync(new URL('./cli-loader.cjs', import.meta.url), 'utf8')
  },
}

function wrapChunk({ fileName, code }: OutputChunk): string {
  return `'./${fileName}'(exports, require, module, __filename, __dirname) {\n${code}\n}`
}

/** One character beyond Latin-1 would make V8 store the whole source with two bytes for each. */
export function toAscii(code: string): string {
  return code.replace(
    /[^\0-\x7f]/g,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}
