import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createFakeClock } from '@keelson/shared/testing'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { DiskTaskRecord } from '../../storage/volumes/index.ts'
import { createDiskTaskStore } from './task-records.ts'

const note: DiskTaskRecord = { id: 'w1', until: 1_000, state: 'Done', message: '' }

describe('disk task records', () => {
  let parent: string
  let directory: string
  beforeEach(async () => {
    parent = await mkdtemp(join(tmpdir(), 'keelson-task-notes-'))
    directory = join(parent, 'disk-tasks')
  })
  afterEach(() => rm(parent, { recursive: true }))

  it('survive an agent restart until they are removed', async () => {
    const clock = createFakeClock({ now: 0 })
    expect(await createDiskTaskStore(directory, clock).list()).toEqual([])
    expect(await createDiskTaskStore(directory, clock).read('w1')).toBeUndefined()
    await createDiskTaskStore(directory, clock).write(note)

    const notes = createDiskTaskStore(directory, clock)
    expect(await notes.read('w1')).toEqual(note)
    expect(await notes.list()).toEqual([note])
    await notes.forget('w1')
    await notes.forget('w1')
    expect(await notes.list()).toEqual([])
  })

  it('report a task as started (state Begun) if its record file is damaged', async () => {
    const notes = createDiskTaskStore(directory, createFakeClock())
    await notes.write(note)
    await writeFile(join(directory, 'w1.json'), '{"id":')
    expect(await notes.read('w1')).toMatchObject({ state: 'Begun' })
  })

  it('expire after a year, unless the task may have left a locate LED on', async () => {
    const lit: DiskTaskRecord = { ...note, id: 't1', state: 'Begun', led: '/sys/led' }
    const clock = createFakeClock({ now: 400 * 86_400_000 })
    const notes = createDiskTaskStore(directory, clock)
    await notes.write(note)
    await notes.write(lit)
    expect(await notes.list()).toEqual([lit])
    expect(await readdir(directory)).toEqual(['t1.json'])
  })

  it('are never written outside their directory', async () => {
    const notes = createDiskTaskStore(directory, createFakeClock())
    await expect(notes.write({ ...note, id: '../ledger' })).rejects.toThrow(
      'is not a valid task ID',
    )
  })
})
