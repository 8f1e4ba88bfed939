import { appendFile, mkdtempDisposable, readdir, readFile, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { encodeFrame, type LogMark } from '@keelson/shared/archive'
import type { ArchiveWrite } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { createArchiveDirectory } from './disk.ts'
import { type Keeper, openKeeper } from './keeper.ts'

function markOf(sequence: number): LogMark {
  return { term: 'term', sequence, seal: `seal ${sequence}`, revision: 100 + sequence }
}

function frameOf(end: number, after?: number): Buffer {
  const header = { version: 1, end: markOf(end), after: after && markOf(after) }
  return encodeFrame(Buffer.from(JSON.stringify(header)), Buffer.from('opaque'))
}

function write(keeper: Keeper, action: ArchiveWrite['action'], frames: Buffer, offsetBytes = 0) {
  return keeper.write({ id: 1, action, frames, offsetBytes })
}

const CHECKPOINT = frameOf(5)
const LOG = Buffer.concat([CHECKPOINT, frameOf(7, 5)])

/** A keeper on a real directory, whose log is `LOG`. */
async function prepare() {
  const temporary = await mkdtempDisposable(join(tmpdir(), 'keelson-archive-'))
  const directory = join(temporary.path, 'archive')
  const open = (reserveBytes = 0) =>
    openKeeper(createArchiveDirectory(directory, 'n1', reserveBytes), (error) => {
      throw error
    })

  const keeper = await open()
  await write(keeper, 'Replace', CHECKPOINT)
  await write(keeper, 'Append', frameOf(7, 5))
  return { ...temporary, directory, keeper, open, logPath: join(directory, 'log') }
}

it('finds the end of its log again after a restart, in files that only root can read', async () => {
  await using archive = await prepare()

  expect((await archive.open()).describe()).toEqual({
    archivePosition: { term: 'term', sequence: 7, seal: 'seal 7' },
    archiveFile: { revision: 107, checkpointBytes: CHECKPOINT.length, sizeBytes: LOG.length },
  })
  expect(await readFile(archive.logPath)).toEqual(LOG)
  expect(await readFile(join(archive.directory, 'node'), 'utf8')).toBe('n1\n')
  expect((await stat(archive.logPath)).mode & 0o777).toBe(0o600)
})

it('keeps a torn log as it is, reports its position, and appends nothing to it', async () => {
  await using archive = await prepare()
  const torn = frameOf(8, 7).subarray(0, 30)
  await appendFile(archive.logPath, torn)

  const keeper = await archive.open()
  expect(keeper.describe()).toEqual({ archivePosition: expect.objectContaining({ sequence: 7 }) })
  await expect(write(keeper, 'Append', frameOf(8, 7))).rejects.toThrow('needs a checkpoint')
  expect(await readFile(archive.logPath)).toEqual(Buffer.concat([LOG, torn]))
})

it.each([
  ['a gap', frameOf(9, 8)],
  ['an old entry', frameOf(7, 5)],
  ['a checkpoint', frameOf(9)],
  ['half an entry', frameOf(8, 7).subarray(0, 30)],
])('refuses to append %s', async (_, frames) => {
  await using archive = await prepare()
  await expect(write(archive.keeper, 'Append', frames)).rejects.toThrow('do not continue the log')
  expect(await readFile(archive.logPath)).toEqual(LOG)
})

it('appends to the old log until the next one is complete', async () => {
  await using archive = await prepare()
  const { keeper, logPath } = archive
  const part = frameOf(7)

  await write(keeper, 'Stage', part)
  await write(keeper, 'Append', frameOf(8, 7))
  expect(await readFile(logPath)).toEqual(Buffer.concat([LOG, frameOf(8, 7)]))

  await write(keeper, 'Replace', Buffer.concat([part, frameOf(8, 7)]), part.length)
  expect(await readFile(logPath)).toEqual(Buffer.concat([part, part, frameOf(8, 7)]))
})

it('keeps its log if a part of the next is missing, or the disk has no room for that', async () => {
  await using archive = await prepare()
  await write(archive.keeper, 'Stage', CHECKPOINT)
  await expect(write(archive.keeper, 'Replace', CHECKPOINT, 1)).rejects.toThrow('is missing')

  const cramped = await archive.open(2 ** 52)
  await expect(write(cramped, 'Replace', frameOf(9))).rejects.toThrow('to spare')

  expect((await readdir(archive.directory)).sort()).toEqual(['log', 'node'])
  expect(await readFile(archive.logPath)).toEqual(LOG)
})

it('starts over with a checkpoint after its directory was deleted', async () => {
  await using archive = await prepare()
  await rm(archive.directory, { recursive: true })

  await expect(write(archive.keeper, 'Append', frameOf(8, 7))).rejects.toThrow('ENOENT')
  await write(archive.keeper, 'Replace', frameOf(8))
  expect((await readdir(archive.directory)).sort()).toEqual(['log', 'node'])
})
