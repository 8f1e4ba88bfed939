import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { parseSuperblock, SUPERBLOCK_BYTES, type Superblock } from './superblock.ts'
import { writeReplicaFile } from './superblock-fixture.ts'
import type { ProfileKind } from './versions.ts'

const SIZE_BYTES = 8 * 2 ** 20

async function written(kind: ProfileKind, identifiers: string): Promise<Superblock | undefined> {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-superblock-'))
  const file = join(directory.path, 'disk')
  await writeReplicaFile(file, kind, Buffer.alloc(SIZE_BYTES), identifiers)

  const bytes = await readFile(file)
  return parseSuperblock(bytes.subarray(-SUPERBLOCK_BYTES), bytes.length)
}

it.each(['Full', 'TwoReplicas'] as const)('reads what drbdmeta has written: %s', async (kind) => {
  expect(await written(kind, 'AB01:B000:C000:D000:1:1:1')).toEqual({
    dataBytes: SIZE_BYTES,
    generation: {
      current: '000000000000AB00',
      ancestors: ['000000000000B000', '000000000000C000', '000000000000D000'],
      consistent: true,
      outdated: false,
      wasPrimary: true,
      replicas: 2,
    },
  })

  const outdated = await written(kind, 'AB00:0:0:0:1:0:0')
  expect(outdated?.generation).toMatchObject({ ancestors: [], outdated: true, wasPrimary: false })
  expect((await written(kind, 'AB00:0:0:0:0:0:0'))?.generation.consistent).toBe(false)
})

it('finds no superblock in the data of an unreplicated volume', () => {
  expect(parseSuperblock(Buffer.alloc(SUPERBLOCK_BYTES, 'data'), SIZE_BYTES)).toBeUndefined()
})
