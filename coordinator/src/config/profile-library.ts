/** Loads the built-in hardware profiles. */
import { readdir, readFile } from 'node:fs/promises'
import type { HardwareProfileSpec } from '@keelson/shared/model'
import type { profileDocument } from '@keelson/shared/profiles'
import { parse } from 'yaml'

/** The hardware profiles in a directory, by name: part of the program, and tested with it. */
export async function readProfileLibrary(
  directory: URL,
): Promise<ReadonlyMap<string, HardwareProfileSpec>> {
  const files = (await readdir(directory)).filter((file) => file.endsWith('.yaml')).sort()
  const texts = await Promise.all(files.map((file) => readFile(new URL(file, directory), 'utf8')))
  return new Map(
    texts.map((text) => {
      const { metadata, spec } = parse(text) as ReturnType<typeof profileDocument>
      return [metadata.name, spec] as const
    }),
  )
}
