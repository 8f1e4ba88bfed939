/** The profiles that come with Keelson: each is valid, and speaks of its own kind of server. */
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { simulateHardware, VENDOR_SERVER_MODELS } from '@keelson/agent/sim'
import {
  checkProfileFile,
  FILE_SCHEMA,
  findProfileDeviations,
  matchingProfiles,
  type ProfileFile,
  type ResolvedProfile,
  resolveProfile,
} from '@keelson/shared/profiles'
import { beforeAll, describe, expect, it } from 'vitest'
import { parse } from 'yaml'

const DIRECTORY = new URL('../hardware-profiles/', import.meta.url)
const files = (await readdir(DIRECTORY)).filter((file) => file.endsWith('.yaml'))
const SHAPES = Object.entries(VENDOR_SERVER_MODELS).map(
  ([name, shape]) => [name, simulateHardware(name, 0, shape).inventory.sections] as const,
)

let library: ReadonlyMap<string, ProfileFile>
let profiles: readonly ResolvedProfile[]
beforeAll(async () => {
  const read = await Promise.all(
    files.map(async (file) =>
      checkProfileFile(parse(await readFile(new URL(file, DIRECTORY), 'utf8')), file),
    ),
  )

  library = new Map(read.map((profile) => [profile.name, profile]))
  profiles = read.map(({ name }) => resolveProfile(name, (one) => library.get(one)?.spec))
})

describe('the bundled hardware profiles', () => {
  it('have the same names as their files', () => {
    expect([...library.keys()].map((name) => `${name}.yaml`)).toEqual(files)
  })

  it.each(SHAPES)('match the server %s with only its own profile', (name, sections) => {
    expect(matchingProfiles(profiles, sections).map((profile) => profile.name)).toEqual([name])
  })

  it.each(SHAPES)('report no deviations for the server %s', (name, sections) => {
    const profile = profiles.find((one) => one.name === name)!
    expect(findProfileDeviations(profile, sections)).toEqual([])
  })

  it('come with an up-to-date schema.json', async () => {
    const file = new URL('schema.json', DIRECTORY)
    // How it is written is the formatter's business: make fmt.
    if (process.env.UPDATE_GOLDEN) await writeFile(file, JSON.stringify(FILE_SCHEMA))

    expect(JSON.parse(await readFile(file, 'utf8'))).toEqual(FILE_SCHEMA)
  })
})
